using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace Limpet
{
    /// <summary>Applies states to a game's objects, in place. Changes of numbers in existing rows allocate nothing.</summary>
    sealed class StateDecoder : StateReader
    {
        const int MaxRows = 1 << 20;
        const int Gone = 0, Changed = 1, Again = 2, New = 3; // what has happened to a row
        const int Move = 1; // a header that belongs to no row

        public readonly StateObject Root;
        public string[] Mismatched = Array.Empty<string>(); // as of the last whole state
        public bool Diverged; // the next state does not continue this one, so a key may name another row there
        readonly StateChanges events;
        readonly Place place;
        readonly Form[] parts = new Form[2]; // public and private
        readonly List<Row> loose = new List<Row>(); // a stack of rows that have lost their number, and may get another
        long changes; // counts values that differ from before
        int budget; // of rows, so that a small state cannot exhaust the memory
        bool broken;

        public StateDecoder(StateObject root, StateChanges events) => (Root, this.events, place) = (root, events, new Place(null, root));

        /// <exception cref="System.IO.InvalidDataException">The state is invalid. Only a whole one is accepted then.</exception>
        public void Apply(byte[] state, int size)
        {
            (bytes, at, end, budget) = (state, 0, size, MaxRows + size);
            bool wasBroken = broken, hasPrivate = false, hasForm = false;
            broken = true;
            loose.Clear();
            while (at < end)
            {
                int flags = Byte(), part = flags >> 1;
                if (flags > 3) throw Invalid();
                if ((flags & 1) == 0)
                {
                    Form form = wasBroken ? null : parts[part];
                    Fields(form ?? throw Invalid(), Root, Bitmap(form));
                    continue;
                }
                parts[part] = Form.Read(this, place) is { Kind: FormKind.Struct } whole ? whole : throw Invalid();
                if (part == 0 && !hasPrivate) parts[1] = null;
                (hasPrivate, wasBroken, hasForm) = (part == 1, false, true);
                Struct(parts[part], Root, parts[1 - part]);
            }
            (broken, Diverged) = (wasBroken, false);
            if (hasForm) Mismatched = Mismatches.Find(Root.Layout, parts);
        }

        /// <summary>Empties the state.</summary>
        public void Clear() => Apply(new byte[] { 1, (byte)FormKind.Struct, 0 }, 3);

        /// <summary>Reads a value into a slot, and reuses the objects that are there.</summary>
        void Whole(Form f, ref Slot s)
        {
            switch (f.Kind)
            {
                case FormKind.Bool: Bits(ref s, ValueKind.Bool, Byte()).Number = s.Steps; break;
                case FormKind.Number: Steps(f, ref s, Signed()); break;
                case FormKind.Float: Bits(ref s, ValueKind.Number, BigEndian(8)).Number = BitConverter.Int64BitsToDouble(s.Steps); break;
                case FormKind.Single: Bits(ref s, ValueKind.Number, BigEndian(4)).Number = BitConverter.Int32BitsToSingle((int)s.Steps); break;
                case FormKind.Text:
                    string text = Text();
                    if (f.Wide && Digits(text) is long integer)
                    {
                        Steps(f, ref s, integer);
                        break;
                    }
                    if (s.Kind != ValueKind.Text || !text.Equals(s.Object)) changes++;
                    s = new Slot { Kind = ValueKind.Text, Object = text };
                    break;
                case FormKind.Bytes:
                    byte[] data = Prefixed().ToArray();
                    if (!(s.Object is byte[] old && old.SequenceEqual(data))) changes++;
                    s = new Slot { Kind = ValueKind.Bytes, Object = data };
                    break;
                case FormKind.Optional: Optional(f, ref s); break;
                default:
                    if (s.Kind != ValueKind.Object) changes++;
                    s = new Slot { Kind = ValueKind.Object, Object = Place.Fits(s.Object, f.Kind) ? s.Object : f.Place.Create(f.Kind) };
                    if (s.Object is StateCollection rows) WholeRows(f, rows);
                    else Struct(f, (StateObject)s.Object, null);
                    break;
            }
        }

        void Delta(Form f, ref Slot s)
        {
            switch (f.Kind)
            {
                case FormKind.Number: Steps(f, ref s, s.Steps + Signed()); break;
                case FormKind.Bytes: s.Object = Runs(s.Object as byte[] ?? throw Invalid()); break;
                case FormKind.Struct: Fields(f, s.Object as StateObject ?? throw Invalid(), Bitmap(f)); break;
                case FormKind.List or FormKind.Keyed or FormKind.Map:
                    var rows = s.Object as StateCollection ?? throw Invalid();
                    if (f.Kind == FormKind.List) PlainList(f, rows, whole: false);
                    else Rows(f, rows, loose.Count);
                    break;
                default: Whole(f, ref s); break;
            }
        }

        ref Slot Bits(ref Slot s, ValueKind kind, long bits)
        {
            if (s.Kind != kind || s.Steps != bits) changes++;
            (s.Kind, s.Steps) = (kind, bits);
            return ref s;
        }

        void Steps(Form f, ref Slot s, long steps) => Bits(ref s, f.Per == 1 ? ValueKind.Integer : ValueKind.Number, steps).Number = (double)steps / f.Per;

        // A uint64 above 2^63 keeps its bits. A text that is no number, where the game expects one, stays a text, so that keys stay distinct.
        static long? Digits(string text) => long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n) ? n :
            ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong wide) ? unchecked((long)wide) : (long?)null;

        void Optional(Form f, ref Slot s)
        {
            switch (Byte())
            {
                case 0: Vacate(ref s, ValueKind.Null); break;
                case 1: Whole(f.Of, ref s); break;
                case 2 when s.Kind > ValueKind.Null: Delta(f.Of, ref s); break;
                default: throw Invalid();
            }
        }

        /// <summary>Removes a value. Its objects and collections stay, empty.</summary>
        void Vacate(ref Slot s, ValueKind kind)
        {
            if (s.Kind != kind) changes++;
            if (s.Object is StateCollection rows) Empty(rows);
            else if (s.Object is StateObject o)
                for (int i = 0; i < o.Slots.Length; i++) Vacate(ref o.Slots[i], ValueKind.Absent);
            s = new Slot { Kind = kind, Object = s.Object is StateCollection or StateObject ? s.Object : null };
        }

        void Empty(StateCollection rows)
        {
            foreach (Row row in rows.All) Report(rows, rows.OnRemoved, row);
            rows.Items.Clear();
            rows.ByKey.Clear();
            rows.ByNumber.Clear();
            rows.Order.Clear();
        }

        void Report(StateCollection rows, Delegate handler, Row row)
        {
            changes++;
            events.Add(rows, handler, row);
        }

        /// <param name="other">The form of the object's other part, whose fields stay.</param>
        void Struct(Form f, StateObject o, Form other)
        {
            int count = f.Place.Names.Count;
            if (o.Slots.Length < count) Array.Resize(ref o.Slots, count);
            foreach (Form field in f.Fields) Whole(field, ref o.Slots[field.Slot]);
            for (int i = 0; i < o.Slots.Length; i++)
                if (o.Slots[i].Kind != ValueKind.Absent && !Has(f, i) && !Has(other, i)) Vacate(ref o.Slots[i], ValueKind.Absent);
            o.Form = f;
        }

        static bool Has(Form f, int slot)
        {
            for (int i = 0; i < f?.Fields.Length; i++)
                if (f.Fields[i].Slot == slot) return true;
            return false;
        }

        /// <summary>Skips the bitmap of a struct's changed fields, and returns its offset.</summary>
        int Bitmap(Form f)
        {
            int start = at;
            for (int left = f.Fields.Length; left > 0; left -= 8)
                if (Byte() >> Math.Min(left, 8) != 0) throw Invalid();
            return start;
        }

        void Fields(Form f, StateObject o, int bitmap)
        {
            Form[] fields = f.Fields;
            for (int first = 0; first < fields.Length; first += 8)
            {
                for (int bits = bytes[bitmap++], i = first; bits != 0; bits >>= 1, i++)
                {
                    if ((bits & 1) == 0) continue;
                    Form field = fields[i];
                    ref Slot s = ref o.Slots[field.Slot];
                    if (field.Kind != FormKind.Number) Delta(field, ref s);
                    else // the common case; the row is reported as changed anyway
                    {
                        s.Number = (double)(s.Steps += Signed()) / field.Per;
                        s.Kind = field.Per == 1 ? ValueKind.Integer : ValueKind.Number;
                    }
                }
            }
        }

        byte[] Runs(byte[] was)
        {
            var data = new byte[Count(was.Length + end)];
            Array.Copy(was, data, Math.Min(was.Length, data.Length));
            changes++;
            for (int to = 0; ;)
            {
                to += Count(data.Length - to);
                ArraySegment<byte> run = Prefixed();
                if (run.Count == 0) return data;
                if (run.Count > data.Length - to) throw Invalid();
                run.CopyTo(data, to);
                to += run.Count;
            }
        }

        void WholeRows(Form f, StateCollection rows)
        {
            int first = loose.Count;
            if (rows.Kind != f.Kind) // a list is plain while its keys repeat, and its rows outlive that
            {
                rows.ByKey.Clear();
                foreach (Row row in rows.Items)
                    if (f.Kind == FormKind.Keyed && !rows.ByKey.TryAdd((row.Key = KeyOf(f, row)).Key, row)) Report(rows, rows.OnRemoved, row);
            }
            (rows.Kind, rows.IsVector) = (f.Kind, f.Kind == FormKind.List && (f.Marks & Marks.Vector) != 0);
            rows.ByNumber.Clear();
            rows.Order.Clear();
            if (f.Kind == FormKind.List)
            {
                PlainList(f, rows, whole: true);
                return;
            }
            foreach (Row row in rows.ByKey.Values) Loosen(row);
            Rows(f, rows, first);
        }

        /// <summary>Returns the key of a list's row. Rows that are null have a key of their own.</summary>
        static Slot KeyOf(Form f, Row row) =>
            row.Value is { Kind: ValueKind.Object, Object: StateObject o } && f.Key.Slot < o.Slots.Length ? o.Slots[f.Key.Slot] : Shape.Integer(long.MinValue);

        /// <summary>
        /// Reads a plain list or its delta, which addresses rows by index. If the game wants to know which rows without keys come
        /// and go, the bytes are first applied to a preview, which shows where each row moves.
        /// </summary>
        void PlainList(Form f, StateCollection rows, bool whole)
        {
            bool watched = rows.OnAdded != null || rows.OnRemoved != null;
            bool byContents = watched && f.Key == null && !rows.IsVector;
            if (whole || !byContents) rows.Preview = null;
            int[] sources = null;
            if (byContents)
            {
                var before = (at, changes, budget);
                ByIndex(f, rows.Preview ??= StandIn(f, rows, Array.Empty<int>(), whole), whole);
                (at, changes, budget) = before;
                sources = ListMatcher.Match(rows.Items, rows.Preview.Items, rows.Replaces);
            }
            if (sources == null) ByIndex(f, rows, whole);
            else Rearrange(f, rows, sources, whole);
        }

        void ByIndex(Form f, StateCollection rows, bool whole)
        {
            if (whole)
            {
                Splice(f, rows, 0, rows.Items.Count);
                return;
            }
            if (Count(rows.Items.Count + 1) is int from && from > 0) Splice(f, rows, from - 1, Count(rows.Items.Count - from + 1));
            Rows(f, rows, loose.Count);
        }

        /// <summary>Returns a list without handlers that has the rows which keep their places, and substitutes for the others.</summary>
        static StateCollection StandIn(Form f, StateCollection rows, int[] sources, bool whole)
        {
            var list = new StateList<object>(Shape.Any);
            for (int i = 0; i < rows.Items.Count; i++)
            {
                if (i < sources.Length && sources[i] == i) list.Items.Add(rows.Items[i]);
                else list.Items.Add(whole ? new Row() : ListMatcher.Copy(f.Of, rows.Items[i]));
            }
            return list;
        }

        /// <summary>Reads a list so that the rows which move or leave keep their values.</summary>
        void Rearrange(Form f, StateCollection rows, int[] sources, bool whole)
        {
            List<Row> was = rows.Items;
            bool[] differs = rows.Preview.Items.Select((row, i) => i >= was.Count || !ListMatcher.Same(was[i].Value, row.Value)).ToArray();
            StateCollection next = StandIn(f, rows, sources, whole);
            ByIndex(f, next, whole);
            rows.Items = next.Items;
            for (int i = 0; i < sources.Length; i++)
            {
                if (sources[i] < 0 || sources[i] == i) continue;
                ListMatcher.TakePlace(was[sources[i]].Value, rows.Items[i].Value);
                rows.Items[i] = was[sources[i]];
                rows.Items[i].Index = i;
            }
            Row[] removed = was.Except(rows.Items).ToArray(), added = rows.Items.Except(was).ToArray();
            foreach (Row row in added) differs[row.Index] = false;
            rows.CountsPlaces ??= rows.OnChanged != null;
            if (rows.CountsPlaces.Value && rows.OnChanged != null && !rows.IsTracked) AssignPlaces(was.Count, removed, added, differs);
            foreach (Row row in removed) Report(rows, rows.OnRemoved, row);
            foreach (Row row in added) Report(rows, rows.OnAdded, row);
            foreach (Row row in rows.Items.Where(row => differs[row.Index])) Report(rows, rows.OnChanged, row);
        }

        /// <summary>
        /// Chooses the indexes of events so that a game can keep an object for each index: a row is only added at a free index, and
        /// afterwards exactly the list's indexes are taken. differs has an entry for each of those.
        /// </summary>
        static void AssignPlaces(int oldCount, Row[] removed, Row[] added, bool[] differs)
        {
            int next = 0;
            for (int place = oldCount - 1; place >= differs.Length; place--) removed[next++].Index = place;
            // The last new rows open the indexes by which the list grows. Each of the others takes the place of a removed row.
            for (int i = added.Length - 1, place = differs.Length - 1; i >= 0; i--, place--)
            {
                Row row = added[i];
                if (place < oldCount) removed[next++].Index = row.Index;
                else if (place != row.Index) (differs[row.Index], added[i]) = (true, new Row { Value = row.Value, Index = place });
            }
        }

        /// <summary>Reports whether a row of a list has only its key in common with the previous one.</summary>
        bool TakesKey(StateCollection rows, Row old, Row row) => Diverged && rows.Replaces && ListMatcher.IsAnother(old.Value, row.Value);

        /// <summary>Replaces rows of a plain list. A new row reuses the removed one with its key or, without keys, its index.</summary>
        void Splice(Form f, StateCollection rows, int from, int count)
        {
            List<Row> gone = rows.Items.GetRange(from, count), come = new List<Row>();
            var byKey = f.Key == null ? null : gone.GroupBy(row => KeyOf(f, row).Key).ToDictionary(g => g.Key, g => new Queue<Row>(g));
            var reports = new List<(Delegate, Row)>();
            foreach (Row row in gone) row.Number = -1;
            for (int n = Count(MaxRows); come.Count < n;)
            {
                int start = at;
                Row old = byKey == null && come.Count < count ? gone[come.Count] : null, row = old ?? NewRow(f);
                if (byKey != null && byKey.TryGetValue(KeyOf(f, row).Key, out var same)) same.TryDequeue(out old);
                if (old != null && TakesKey(rows, old, row)) old = null;
                if (old == null) reports.Add((rows.OnAdded, row));
                else if (Reread(f, row = old, start)) reports.Add((rows.OnChanged, row));
                row.Number = 0;
                come.Add(row);
            }
            foreach (Row row in gone.Where(row => row.Number < 0)) Report(rows, rows.OnRemoved, row);
            foreach (var (handler, row) in reports) Report(rows, handler, row);
            if (!gone.SequenceEqual(come)) changes++;
            rows.Items.RemoveRange(from, count);
            rows.Items.InsertRange(from, come);
            for (int i = from; i < rows.Items.Count; i++) rows.Items[i].Index = i;
        }

        /// <summary>Reads a value into a new row, which may only serve to learn its key.</summary>
        Row NewRow(Form f)
        {
            var row = budget-- > 0 ? new Row() : throw Invalid();
            long before = changes;
            Whole(f.Of, ref row.Value);
            changes = before;
            return row;
        }

        /// <summary>Reads the value at an offset into an existing row, and reports whether that has changed it.</summary>
        bool Reread(Form f, Row row, int start)
        {
            long before = changes;
            at = start;
            Whole(f.Of, ref row.Value);
            return changes != before;
        }

        /// <summary>Reads a block of rows. The rows from first on in loose are removed, unless they get a number again.</summary>
        void Rows(Form f, StateCollection rows, int first)
        {
            List<Row> numbered = f.Kind == FormKind.List ? rows.Items : rows.ByNumber;
            bool renumbered = loose.Count > first;
            for (int i = -1, bitmap = -1, head; (head = Count(8 * MaxRows + 3)) != 0;)
            {
                if (head == Move && f.Kind != FormKind.Map)
                {
                    if (f.Kind == FormKind.List) MoveRows(f, rows);
                    else renumbered |= SpliceOrder(rows);
                    continue;
                }
                i += head >> 2;
                int what = head & 3;
                Row row = (uint)i < numbered.Count ? numbered[i] : null;
                if (head < 4 || i >= 2 * MaxRows || (row == null && what != New)) throw Invalid();
                if (what == Changed || what == Again)
                {
                    if (f.Of.Kind != FormKind.Struct) Delta(f.Of, ref row.Value);
                    else if (what == Again && bitmap < 0) throw Invalid();
                    else Fields(f.Of, (StateObject)row.Value.Object, what == Again ? bitmap : bitmap = Bitmap(f.Of));
                    events.Add(rows, rows.OnChanged, row);
                    continue;
                }
                if (f.Kind == FormKind.List) throw Invalid();
                if (row?.Number == i) Loosen(row); // otherwise its key has moved to a lower number
                while (numbered.Count <= i) numbered.Add(null);
                numbered[i] = what == New ? Insert(f, rows, i) : null;
                renumbered = true;
            }
            for (int i = first; i < loose.Count; i++)
                if (loose[i].Number < 0 && rows.ByKey.Remove(loose[i].Key.Key)) Report(rows, rows.OnRemoved, loose[i]);
            loose.RemoveRange(first, loose.Count - first);
            if (f.Kind == FormKind.Keyed) Reorder(rows, renumbered);
        }

        /// <summary>Reads a move in a list without keys. Its rows stay where they are, and take the values of others.</summary>
        void MoveRows(Form f, StateCollection rows)
        {
            List<Row> items = rows.Items;
            int n = Count(items.Count), from = Count(items.Count - n), to = Count(items.Count - n);
            for (int k = 0; k < n; k++)
            {
                int i = to > from ? n - 1 - k : k;
                Row row = items[to + i], source = items[from + i];
                if (ListMatcher.Same(row.Value, source.Value)) continue;
                Assign(f.Of, ref row.Value, source.Value);
                Report(rows, rows.OnChanged, row);
            }
        }

        /// <summary>Copies a value without lists or maps into a slot, and reuses the objects that are there.</summary>
        void Assign(Form f, ref Slot s, in Slot source)
        {
            if (source.Kind <= ValueKind.Null) Vacate(ref s, source.Kind);
            else if (source.Kind != ValueKind.Object) s = source;
            else
            {
                var from = source.Object as StateObject ?? throw Invalid();
                f = f.Inner;
                var o = s.Object as StateObject ?? (StateObject)f.Place.Create(f.Kind);
                if (o.Slots.Length < from.Slots.Length) Array.Resize(ref o.Slots, from.Slots.Length);
                foreach (Form field in f.Fields) Assign(field, ref o.Slots[field.Slot], from.Slots[field.Slot]);
                (o.Form, s) = (f, new Slot { Kind = ValueKind.Object, Object = o });
            }
        }

        void Loosen(Row row)
        {
            row.Number = -1;
            loose.Add(row);
        }

        Row Insert(Form f, StateCollection rows, int number)
        {
            Slot key = default;
            long before = changes;
            if (f.Kind == FormKind.Map) Whole(f.Key, ref key);
            changes = before;
            int start = at;
            Row fresh = f.Kind == FormKind.Map ? null : NewRow(f);
            if (fresh != null) key = KeyOf(f, fresh);
            if (fresh != null && rows.ByKey.TryGetValue(key.Key, out Row old) && TakesKey(rows, old, fresh))
            {
                old.Number = number; // it is no longer loose
                rows.ByKey.Remove(key.Key);
                Report(rows, rows.OnRemoved, old);
            }
            if (!rows.ByKey.TryGetValue(key.Key, out Row row)) Report(rows, rows.OnAdded, rows.ByKey[key.Key] = row = fresh ?? NewRow(f));
            else if (Reread(f, row, start)) Report(rows, rows.OnChanged, row);
            (row.Key, row.Number) = (key, number);
            return row;
        }

        /// <summary>Reads a splice of a keyed list's order, and reports whether it has any rows.</summary>
        bool SpliceOrder(StateCollection rows)
        {
            int from = Count(rows.Order.Count), gone = Count(rows.Order.Count - from), count = Count(MaxRows);
            if (gone + count == 0) return false;
            rows.Order.RemoveRange(from, gone);
            var inserted = new List<int>();
            while (inserted.Count < count) inserted.Add(Count(rows.ByNumber.Count - 1));
            rows.Order.InsertRange(from, inserted);
            return true;
        }

        void Reorder(StateCollection rows, bool renumbered)
        {
            if (!SpliceOrder(rows) && !renumbered) return;
            var items = new List<Row>(rows.Order.Count);
            foreach (int number in rows.Order) items.Add(rows.ByNumber[number] ?? throw Invalid());
            if (!items.SequenceEqual(rows.Items)) changes++;
            rows.Items = items;
            for (int i = 0; i < items.Count; i++) items[i].Index = i;
        }
    }
}
