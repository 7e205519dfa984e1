using System;
using System.Collections.Generic;
using System.Linq;

namespace Limpet
{
    /// <summary>Compares the form of a state with the generated classes, as docs/reference/state-format.md specifies.</summary>
    static class Mismatches
    {
        /// <summary>Returns the paths of the fields that a state lacks or has with another type, sorted.</summary>
        public static string[] Find(Layout layout, Form[] parts)
        {
            Form[] fields = parts.Where(part => part != null).SelectMany(part => part.Fields).ToArray();
            bool blank = fields.All(f => f.Kind == FormKind.Optional && f.Of.Kind == FormKind.Bool);
            return blank ? Array.Empty<string>() : InFields(layout, fields, "").OrderBy(path => path, StringComparer.Ordinal).ToArray();
        }

        static IEnumerable<string> InFields(Layout layout, Form[] fields, string prefix) =>
            layout.Fields.SelectMany(field => InValue(field.Shape, Array.Find(fields, f => f.Name == field.Name), prefix + field.Name));

        static IEnumerable<string> InValue(Shape shape, Form form, string path)
        {
            while (shape.Inner != null) shape = shape.Inner;
            while (form?.Kind == FormKind.Optional) form = form.Of;
            if (form == null || !Fits(shape, form)) return new[] { path };
            if (shape.Row != null) return InValue(shape.Row, form.Of, path);
            return shape.Create?.Invoke() is StateObject o ? InFields(o.Layout, form.Fields, path + ".") : Array.Empty<string>();
        }

        /// <summary>Compares a value without its rows and fields.</summary>
        static bool Fits(Shape shape, Form form) => shape == Shape.Any || form.Kind switch
        {
            FormKind.Bool => shape == Shape.Bool,
            FormKind.Number when form.Per == 1 => shape == Shape.Long || shape == Shape.Double,
            FormKind.Number or FormKind.Float or FormKind.Single => shape == Shape.Double,
            FormKind.Text when (form.Marks & Marks.WideTexts) != 0 => shape == Shape.Long || shape == Shape.Double,
            FormKind.Text => shape == Shape.Text,
            FormKind.Bytes => shape == Shape.Bytes,
            FormKind.Struct => shape.Create != null && shape.Row == null,
            FormKind.Map => shape.Key != null && Fits(shape.Key, form.Key),
            _ => shape.Row != null && shape.Key == null,
        };
    }
}
