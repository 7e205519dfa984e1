using System;
using System.Collections.Generic;
using System.Linq;

namespace Limpet
{
    /// <summary>Recognizes the rows of a list without keys by their contents, as docs/reference/state-format.md specifies.</summary>
    static class ListMatcher
    {
        const int MaxScroll = 256; // rows; bounds the search

        /// <summary>Returns each next row's previous index, which is -1 for a new row, or null if all rows keep their places.</summary>
        /// <param name="replaces">Whether a row that <see cref="IsAnother"/> is new, and not changed.</param>
        public static int[] Match(List<Row> was, List<Row> next, bool replaces)
        {
            int common = Math.Min(was.Count, next.Count), prefix = common, changed = next.Count - common;
            bool replaced = false;
            for (int i = 0; i < common; i++)
            {
                if (Same(was[i].Value, next[i].Value)) continue;
                (prefix, changed) = (Math.Min(prefix, i), changed + 1);
                replaced |= replaces && IsAnother(was[i].Value, next[i].Value);
            }
            if (prefix == common) return null;
            int scroll = Scroll(was, next, changed), shrunk = was.Count - next.Count, suffix = 0;
            while (shrunk != 0 && prefix + suffix < common && Same(was[was.Count - 1 - suffix].Value, next[next.Count - 1 - suffix].Value)) suffix++;
            if (scroll == 0 && suffix == 0 && !replaced) return null;

            var sources = new int[next.Count];
            for (int i = 0; i < sources.Length; i++)
            {
                if (scroll != 0) sources[i] = i + scroll >= 0 && i + scroll < was.Count ? i + scroll : -1;
                else if (i >= next.Count - suffix) sources[i] = i + shrunk;
                else if (i >= common - suffix) sources[i] = -1;
                else sources[i] = replaces && IsAnother(was[i].Value, next[i].Value) ? -1 : i;
            }
            return sources;
        }

        /// <summary>Returns by how many places all rows have moved toward the start, if fewer rows are new then than have changed.</summary>
        static int Scroll(List<Row> was, List<Row> next, int changed)
        {
            int most = Math.Min(MaxScroll, Math.Max(was.Count, next.Count));
            for (int by = 1; by <= most; by = by > 0 ? -by : 1 - by)
            {
                int i = Math.Max(0, -by), end = Math.Min(next.Count, was.Count - by);
                if (next.Count - (end - i) >= changed) continue;
                while (i < end && Same(was[i + by].Value, next[i].Value)) i++;
                if (i == end) return by;
            }
            return 0;
        }

        /// <summary>Reports whether a row has another primitive value, or is a struct with another text.</summary>
        public static bool IsAnother(in Slot a, in Slot b)
        {
            if (a.Kind != ValueKind.Object || b.Kind != ValueKind.Object) return !Same(a, b);
            if (!(a.Object is StateObject x && b.Object is StateObject y)) return false;
            for (int i = 0; i < Math.Min(x.Slots.Length, y.Slots.Length); i++)
                if (x.Slots[i].Object is string text && y.Slots[i].Object is string other && text != other) return true;
            return false;
        }

        public static bool Same(in Slot a, in Slot b)
        {
            if (a.Kind <= ValueKind.Null || b.Kind <= ValueKind.Null) return a.Kind == b.Kind;
            switch (a.Object)
            {
                case StateObject x when b.Object is StateObject y && x.Slots.Length == y.Slots.Length:
                    for (int i = 0; i < x.Slots.Length; i++)
                        if (!Same(x.Slots[i], y.Slots[i])) return false;
                    return true;
                case StateCollection x when b.Object is StateCollection y: return Same(x, y);
                case byte[] x when b.Object is byte[] y: return x.AsSpan().SequenceEqual(y);
                default: return a.Steps == b.Steps && Equals(a.Object, b.Object);
            }
        }

        static bool Same(StateCollection a, StateCollection b)
        {
            if (a.Kind != b.Kind || a.Items.Count != b.Items.Count || a.ByKey.Count != b.ByKey.Count) return false;
            for (int i = 0; i < a.Items.Count; i++)
                if (!Same(a.Items[i].Value, b.Items[i].Value)) return false;
            foreach (var (key, row) in a.ByKey)
                if (!b.ByKey.TryGetValue(key, out Row other) || !Same(row.Value, other.Value)) return false;
            return true;
        }

        /// <summary>Returns a deep copy without handlers, to which the same deltas apply.</summary>
        public static Row Copy(Form f, Row row) => new Row { Key = row.Key, Number = row.Number, Index = row.Index, Value = Copy(f, row.Value) };

        static Slot Copy(Form f, Slot s)
        {
            if (s.Kind <= ValueKind.Null) return new Slot { Kind = s.Kind };
            f = f.Inner;
            if (s.Object is StateObject o)
            {
                var copy = (StateObject)(s.Object = f.Place.Create(f.Kind));
                Array.Resize(ref copy.Slots, o.Slots.Length);
                copy.Form = f;
                foreach (Form field in f.Fields) copy.Slots[field.Slot] = Copy(field, o.Slots[field.Slot]);
            }
            else if (s.Object is StateCollection rows)
            {
                var copy = (StateCollection)(s.Object = f.Place.Create(f.Kind));
                (copy.Kind, copy.IsVector) = (rows.Kind, rows.IsVector);
                foreach (var (key, row) in rows.ByKey) copy.ByKey[key] = Copy(f.Of, row);
                foreach (Row row in rows.Items) copy.Items.Add(f.Kind == FormKind.List ? Copy(f.Of, row) : copy.ByKey[row.Key.Key]);
                NumberLike(copy, rows);
            }
            return s;
        }

        /// <summary>Makes the deltas for a twin, which is the same value at another index, apply to a value that moves there.</summary>
        public static void TakePlace(in Slot moved, in Slot twin)
        {
            if (moved.Kind != ValueKind.Object) return;
            if (moved.Object is StateObject o && twin.Object is StateObject other)
            {
                o.Form = other.Form;
                for (int i = 0; i < o.Slots.Length; i++) TakePlace(o.Slots[i], other.Slots[i]);
            }
            else if (moved.Object is StateCollection rows && twin.Object is StateCollection others)
            {
                foreach (Row row in rows.All) TakePlace(row.Value, (rows.Kind == FormKind.List ? others.Items[row.Index] : others.ByKey[row.Key.Key]).Value);
                NumberLike(rows, others);
                rows.Preview = null;
            }
        }

        static void NumberLike(StateCollection rows, StateCollection model)
        {
            foreach (var (key, row) in rows.ByKey) row.Number = model.ByKey[key].Number;
            rows.ByNumber.Clear();
            rows.ByNumber.AddRange(model.ByNumber.Select(row => row == null ? null : rows.ByKey.GetValueOrDefault(row.Key.Key)));
            rows.Order.Clear();
            rows.Order.AddRange(model.Order);
        }
    }
}
