using System;
using System.Collections.Generic;
using System.IO;
using System.Runtime.CompilerServices;
using System.Text;

namespace Limpet
{
    enum FormKind { Bool = 1, Number, Float, Single, Text, Bytes, Optional, Struct, List, Keyed, Map }

    [Flags]
    enum Marks { Smooth = 1, Applied = 2, Key = 4, Vector = 8, WideInnerKeys = 32, WideKeys = 64, WideTexts = 128 }

    /// <summary>Reads the primitives of docs/reference/state-format.md.</summary>
    class StateReader
    {
        protected byte[] bytes;
        protected int at, end;

        public static InvalidDataException Invalid() => new InvalidDataException("the room's state cannot be decoded");

        public byte Byte() => at < end ? bytes[at++] : throw Invalid();

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public long Unsigned()
        {
            long n = 0;
            for (int shift = 0; shift < 63 && at < end; shift += 7)
            {
                byte b = bytes[at++];
                n |= (long)(b & 0x7f) << shift;
                if (b < 0x80) return n;
            }
            throw Invalid();
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public long Signed()
        {
            long n = Unsigned();
            return n >> 1 ^ -(n & 1);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public int Count(int max) => Unsigned() is long n && n <= max ? (int)n : throw Invalid();

        public long BigEndian(int size)
        {
            long n = 0;
            for (int i = 0; i < size; i++) n = n << 8 | Byte();
            return n;
        }

        public ArraySegment<byte> Prefixed()
        {
            long size = Unsigned();
            if (size > end - at) throw Invalid();
            at += (int)size;
            return new ArraySegment<byte>(bytes, at - (int)size, (int)size);
        }

        public string Text() => Encoding.UTF8.GetString(Prefixed());
    }

    /// <summary>
    /// A path in the shared state. It gives each field a slot by its name, so that objects outlive changes of their form,
    /// and a game works with rooms that have more or fewer fields than its generated classes.
    /// </summary>
    sealed class Place
    {
        public readonly List<string> Names = new List<string>();
        public readonly Shape Shape;
        readonly List<Place> fields = new List<Place>();
        readonly object sample; // what the shape creates
        Place key, row;

        public Place(Shape shape, object sample = null)
        {
            (Shape, this.sample) = (shape, sample ?? shape?.Create?.Invoke());
            if (this.sample is StateObject o)
                foreach (var field in o.Layout.Fields) Add(field.Name, field.Shape);
        }

        public Place Key => key ??= new Place(Shape?.Key);
        public Place Row => row ??= new Place(Shape?.Row);

        public (int Slot, Place Place) Field(string name)
        {
            if (!Names.Contains(name)) Add(name, null);
            int i = Names.IndexOf(name);
            return (i, fields[i]);
        }

        /// <summary>Returns a new value for a form: of the generated class if that fits, and otherwise untyped.</summary>
        public object Create(FormKind kind)
        {
            if (Fits(sample, kind)) return Shape.Create();
            return kind == FormKind.Struct ? new StateObject() : kind == FormKind.Map ? new StateMap<object, object>(Shape.Any, Shape.Any) : (object)new StateList<object>(Shape.Any);
        }

        public static bool Fits(object value, FormKind kind) =>
            kind == FormKind.Struct ? value is StateObject : value is StateCollection rows && rows.Kind == FormKind.Map == (kind == FormKind.Map);

        void Add(string name, Shape shape)
        {
            Names.Add(name);
            fields.Add(new Place(shape));
        }
    }

    /// <summary>How a value is encoded.</summary>
    sealed class Form
    {
        const int MaxDepth = 100;

        public FormKind Kind;
        public Place Place;
        public long Per = 1; // steps per unit
        public bool Wide; // a text that holds an integer
        public Form Of, Key; // Key is a map's key, or the field that is the key of a list's rows
        public Form[] Fields = Array.Empty<Form>();

        // Of a field.
        public string Name;
        public Marks Marks;
        public int Slot;

        /// <summary>The form without an optional around it.</summary>
        public Form Inner => Kind == FormKind.Optional ? Of : this;

        /// <param name="marks">The marks of the enclosing field.</param>
        public static Form Read(StateReader r, Place place, Marks marks = 0, int depth = 0)
        {
            var f = new Form { Kind = (FormKind)r.Byte(), Place = place, Marks = marks };
            if (f.Kind < FormKind.Bool || f.Kind > FormKind.Map || depth > MaxDepth) throw StateReader.Invalid();
            switch (f.Kind)
            {
                case FormKind.Number: f.Per = r.Unsigned() is long per && per > 0 ? per : throw StateReader.Invalid(); break;
                case FormKind.Text: f.Wide = (marks & Marks.WideTexts) != 0 || place.Shape == Shape.Long; break;
                case FormKind.Optional: f.Of = Read(r, place, marks, depth + 1); break;
                case FormKind.Map:
                    f.Key = Read(r, place.Key, (marks & Marks.WideKeys) != 0 ? Marks.WideTexts : 0, depth + 1);
                    f.Of = Read(r, place.Row, marks & Marks.WideTexts | ((marks & Marks.WideInnerKeys) != 0 ? Marks.WideKeys : 0), depth + 1);
                    break;
                case FormKind.List or FormKind.Keyed:
                    f.Of = Read(r, place.Row, marks & ~Marks.Vector, depth + 1);
                    f.Key = Array.Find(f.Of.Inner.Fields, field => (field.Marks & Marks.Key) != 0);
                    if (f.Kind == FormKind.Keyed && (f.Key == null || f.Of.Kind != FormKind.Struct)) throw StateReader.Invalid();
                    break;
                case FormKind.Struct:
                    f.Fields = new Form[r.Count(ushort.MaxValue)];
                    for (int i = 0; i < f.Fields.Length; i++)
                    {
                        string name = r.Text();
                        var (slot, inner) = place.Field(name);
                        f.Fields[i] = Read(r, inner, (Marks)r.Byte(), depth + 1);
                        (f.Fields[i].Name, f.Fields[i].Slot) = (name, slot);
                    }
                    break;
            }
            return f;
        }
    }
}
