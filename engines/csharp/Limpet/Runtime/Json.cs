using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.Text;

namespace Limpet
{
    /// <summary>A value that can be sent as JSON. The classes that limpet types generates implement it.</summary>
    public interface IJson
    {
        /// <summary>Returns a value that <see cref="Json.Write"/> accepts.</summary>
        object ToJson();
    }

    /// <summary>A request whose response has the type T.</summary>
    public interface IRequest<out T> : IJson
    {
        T ReadResponse(Message response);
    }

    /// <summary>
    /// Reads and writes JSON without reflection, and in the same way in every culture. A parsed value is null, or a bool,
    /// long, double, string, List&lt;object&gt; or Dictionary&lt;string, object&gt;. An integer that only a ulong can hold is one.
    /// </summary>
    public static class Json
    {
        const int MaxDepth = 200;
        static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

        /// <summary>Encodes null, booleans, numbers, strings, dictionaries, sequences and <see cref="IJson"/> values.</summary>
        /// <exception cref="ArgumentException">The value contains anything else.</exception>
        public static string Write(object value) => Append(new StringBuilder(), value, 0).ToString();

        /// <exception cref="FormatException">The text is not JSON.</exception>
        public static object Parse(string text)
        {
            var parser = new Parser { Text = text };
            object value = parser.Value(0);
            return parser.Peek() == -1 ? value : throw parser.Invalid();
        }

        // Generated code converts parsed values with these methods. A value of another type gives the default.
        public static object Field(object json, string name) => json is Dictionary<string, object> o && o.TryGetValue(name, out var v) ? v : null;
        public static bool ToBool(object json) => json is true;
        public static long ToLong(object json) => json is long n ? n : json is ulong wide ? unchecked((long)wide) : (long)ToDouble(json);
        public static double ToDouble(object json) => json is double d ? d : json is long n ? n : json is ulong wide ? (double)wide : 0;
        public static string ToText(object json) => json as string ?? "";
        public static List<T> ToList<T>(object json, Converter<object, T> item) => (json as List<object>)?.ConvertAll(item) ?? new List<T>();

        public static Dictionary<string, T> ToDictionary<T>(object json, Converter<object, T> item)
        {
            var all = new Dictionary<string, T>();
            if (json is Dictionary<string, object> o)
                foreach (var pair in o) all[pair.Key] = item(pair.Value);
            return all;
        }

        /// <summary>Encodes a payload: bytes unchanged, a string as UTF-8, and anything else as JSON.</summary>
        internal static byte[] Payload(object value) =>
            value is byte[] bytes ? (byte[])bytes.Clone() : Encoding.UTF8.GetBytes(value == null ? "" : value as string ?? Write(value));

        static StringBuilder Append(StringBuilder b, object value, int depth)
        {
            if (depth > MaxDepth) throw new ArgumentException("a value that contains itself cannot be sent");
            string comma = "";
            switch (value)
            {
                case null: return b.Append("null");
                case bool yes: return b.Append(yes ? "true" : "false");
                case string s: return Quote(b, s);
                case byte[] bytes: return Quote(b, Convert.ToBase64String(bytes));
                case IJson json: return Append(b, json.ToJson(), depth + 1);
                case double d when double.IsFinite(d): return b.Append(d.ToString("R", Invariant));
                case float f when float.IsFinite(f): return b.Append(f.ToString("R", Invariant));
                case sbyte or byte or short or ushort or int or uint or long or ulong or decimal: return b.Append(Convert.ToString(value, Invariant));
                case IDictionary fields:
                    b.Append('{');
                    foreach (DictionaryEntry field in fields)
                    {
                        Append(Quote(b.Append(comma), Convert.ToString(field.Key, Invariant)).Append(':'), field.Value, depth + 1);
                        comma = ",";
                    }
                    return b.Append('}');
                case IEnumerable items:
                    b.Append('[');
                    foreach (object item in items)
                    {
                        Append(b.Append(comma), item, depth + 1);
                        comma = ",";
                    }
                    return b.Append(']');
                default:
                    throw new ArgumentException($"{value} cannot be sent: want a generated class, a dictionary, a list, a string or a finite number");
            }
        }

        static StringBuilder Quote(StringBuilder b, string s)
        {
            b.Append('"');
            foreach (char c in s)
            {
                if (c < ' ') b.Append("\\u").Append(((int)c).ToString("x4"));
                else b.Append(c == '"' || c == '\\' ? "\\" : "").Append(c);
            }
            return b.Append('"');
        }

        sealed class Parser
        {
            public string Text;
            int at;

            public FormatException Invalid() => new FormatException($"invalid JSON at offset {at}");

            /// <summary>Skips white space, and returns the next character or -1.</summary>
            public int Peek()
            {
                while (at < Text.Length && Text[at] is ' ' or '\t' or '\r' or '\n') at++;
                return at < Text.Length ? Text[at] : -1;
            }

            public object Value(int depth)
            {
                if (depth > MaxDepth) throw Invalid();
                if (Skip("null")) return null;
                if (Skip("true")) return true;
                if (Skip("false")) return false;
                if (Peek() == '"') return String();
                if (Skip("["))
                {
                    var items = new List<object>();
                    while (More("]", items.Count)) items.Add(Value(depth + 1));
                    return items;
                }
                if (!Skip("{")) return Number();
                var fields = new Dictionary<string, object>();
                while (More("}", fields.Count)) fields[String()] = Skip(":") ? Value(depth + 1) : throw Invalid();
                return fields;
            }

            bool More(string end, int count) => !Skip(end) && (count == 0 || Skip(",") ? true : throw Invalid());

            bool Skip(string word)
            {
                if (Peek() != word[0] || string.CompareOrdinal(Text, at, word, 0, word.Length) != 0) return false;
                at += word.Length;
                return true;
            }

            object Number()
            {
                int start = at;
                while (at < Text.Length && "+-.0123456789Ee".IndexOf(Text[at]) >= 0) at++;
                string digits = Text.Substring(start, at - start);
                if (long.TryParse(digits, NumberStyles.AllowLeadingSign, Invariant, out long n)) return n;
                if (ulong.TryParse(digits, NumberStyles.None, Invariant, out ulong wide)) return wide;
                return double.TryParse(digits, NumberStyles.Float, Invariant, out double d) ? d : throw Invalid();
            }

            string String()
            {
                if (!Skip("\"")) throw Invalid();
                var b = new StringBuilder();
                for (char c = Next(); c != '"'; c = Next()) b.Append(c == '\\' ? Escaped() : c);
                return b.ToString();
            }

            char Escaped()
            {
                char c = Next();
                if (c == 'u') return (char)int.Parse($"{Next()}{Next()}{Next()}{Next()}", NumberStyles.AllowHexSpecifier, Invariant);
                int i = "\"\\/bfnrt".IndexOf(c);
                return i >= 0 ? "\"\\/\b\f\n\r\t"[i] : throw Invalid();
            }

            char Next() => at < Text.Length ? Text[at++] : throw Invalid();
        }
    }
}
