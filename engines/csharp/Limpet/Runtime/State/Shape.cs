using System;
using System.Globalization;

namespace Limpet
{
    enum ValueKind : byte { Absent, Null, Bool, Number, Integer, Text, Bytes, Object }

    /// <summary>A value of the shared state.</summary>
    struct Slot
    {
        public ValueKind Kind;
        public long Steps; // what deltas add to, or the bits of any other number; the game cannot change it
        public double Number;
        public object Object; // a collection stays here while its value is null, so that its handlers survive

        public (long, string) Key => Kind == ValueKind.Text ? (0, (string)Object) : (Steps, null);

        public object Boxed => Kind switch
        {
            ValueKind.Absent or ValueKind.Null => null,
            ValueKind.Bool => Number != 0,
            ValueKind.Number => Number,
            ValueKind.Integer => Steps,
            _ => Object,
        };

        public override string ToString() => Boxed is double or StateObject or StateCollection ? Convert.ToString(Boxed, CultureInfo.InvariantCulture) : Json.Write(Boxed);
    }

    /// <summary>The type that a game expects of a value of the shared state. Generated code uses shapes instead of reflection.</summary>
    public abstract class Shape
    {
        public static readonly Shape<bool> Bool = new Shape<bool>((in Slot s) => s.Number != 0, v => Of(ValueKind.Bool, v ? 1 : 0));
        public static readonly Shape<double> Double = new Shape<double>((in Slot s) => s.Number, v => Of(ValueKind.Number, v));
        public static readonly Shape<long> Long = new Shape<long>((in Slot s) => s.Kind == ValueKind.Integer ? s.Steps : (long)s.Number, Integer);
        public static readonly Shape<string> Text = new Shape<string>((in Slot s) => s.Object as string ?? "", v => new Slot { Kind = ValueKind.Text, Object = v });
        public static readonly Shape<byte[]> Bytes = new Shape<byte[]>((in Slot s) => s.Object as byte[] ?? Array.Empty<byte>(), v => new Slot { Kind = ValueKind.Bytes, Object = v });
        public static readonly Shape<object> Any = new Shape<object>((in Slot s) => s.Boxed, v => v is string text ? Text.Write(text) : v is bool b ? Bool.Write(b) :
            v is double or float ? Double.Write(Convert.ToDouble(v)) : Integer(Convert.ToInt64(v, CultureInfo.InvariantCulture)));

        internal Func<object> Create; // an empty object or collection
        internal Shape Key, Row;
        internal Shape Inner; // of an optional value
        internal bool Nullable;

        public static Shape<T> Object<T>(Func<T> create) where T : StateObject => Reference(create);

        public static Shape<StateList<T>> List<T>(Shape<T> row) => Reference(() => new StateList<T>(row), null, row);

        public static Shape<StateMap<TKey, T>> Map<TKey, T>(Shape<TKey> key, Shape<T> row) => Reference(() => new StateMap<TKey, T>(key, row), key, row);

        public static Shape<T?> Optional<T>(Shape<T> of) where T : struct =>
            new Shape<T?>((in Slot s) => s.Kind <= ValueKind.Null ? (T?)null : of.Read(s), v => v == null ? Of(ValueKind.Null, 0) : of.Write(v.Value)) { Inner = of };

        public static Shape<T> OrNull<T>(Shape<T> of) where T : class =>
            new Shape<T>((in Slot s) => s.Kind <= ValueKind.Null ? null : of.Read(s), v => v == null ? Of(ValueKind.Null, 0) : of.Write(v)) { Create = of.Create, Nullable = true, Inner = of };

        internal static Slot Integer(long n) => new Slot { Kind = ValueKind.Integer, Steps = n, Number = n };

        static Slot Of(ValueKind kind, double n) => new Slot { Kind = kind, Number = n };

        static Shape<T> Reference<T>(Func<T> create, Shape key = null, Shape row = null) where T : class =>
            new Shape<T>((in Slot s) => s.Object as T ?? create(), v => new Slot { Kind = ValueKind.Object, Object = v }) { Create = create, Key = key, Row = row };
    }

    public sealed class Shape<T> : Shape
    {
        internal delegate T Reader(in Slot s);

        internal readonly Reader Read;
        internal readonly Func<T, Slot> Write;

        internal Shape(Reader read, Func<T, Slot> write) => (Read, Write) = (read, write);
    }

    /// <summary>The fields of a generated class, by their names in the shared state.</summary>
    public sealed class Layout
    {
        internal readonly (string Name, Shape Shape)[] Fields;

        public Layout(params (string Name, Shape Shape)[] fields) => Fields = fields;
    }
}
