using System;
using System.Collections.Generic;

namespace Limpet
{
    /// <summary>How the fields of a row move.</summary>
    public sealed class SmoothOptions
    {
        /// <summary>The fields that are angles, by their names in JavaScript, with their full turn: 360, or 2π.</summary>
        public Dictionary<string, double> Angles;

        /// <summary>If a field other than an angle changes by more than this at once, the row jumps instead of gliding.</summary>
        public double Teleport = double.PositiveInfinity;
    }

    /// <summary>The path of one row: the values of its smooth fields at several times.</summary>
    sealed class Track
    {
        readonly List<string> names = new List<string>();
        readonly List<double> times = new List<double>(), points = new List<double>(); // names.Count numbers per time
        readonly List<double> numbers = new List<double>();
        StateObject view;
        int next; // of numbers, while they are written

        public Track(StateObject row, double time)
        {
            Visit(row, row.Form, names, "", false);
            times.Add(time);
            foreach (double n in numbers) points.Add(n);
        }

        public SmoothOptions Options { get; set; }
        public double DrawnAt { get; set; }
        public double End => times[times.Count - 1];

        /// <summary>Reads a row's numbers, and reports whether they differ from the end of the path.</summary>
        public bool Read(StateObject row)
        {
            numbers.Clear();
            Visit(row, row.Form, null, null, false);
            if (numbers.Count != names.Count) // a new build of the room has other fields
            {
                names.Clear();
                numbers.Clear();
                Visit(row, row.Form, names, "", false);
                Jump(End);
            }
            for (int i = 0; i < numbers.Count; i++)
                if (!numbers[i].Equals(points[points.Count - numbers.Count + i])) return true;
            return false;
        }

        /// <summary>Makes the numbers that were read the whole path.</summary>
        public void Jump(double time)
        {
            times.Clear();
            points.Clear();
            Add(time);
        }

        /// <summary>Extends the path to the numbers that were read. Until from, the row rests.</summary>
        public void Extend(double from, double to)
        {
            if (from > End)
            {
                times.Add(from);
                for (int i = 0; i < names.Count; i++) points.Add(points[points.Count - names.Count]);
            }
            Add(to);
        }

        /// <summary>Replaces the path with one from where the row is at from, to the numbers that were read.</summary>
        public void Turn(double from, double to)
        {
            Forget(from);
            double part = Part(from);
            for (int i = 0; i < names.Count; i++) points[i] = At(i, part);
            times.RemoveRange(1, times.Count - 1);
            points.RemoveRange(names.Count, points.Count - names.Count);
            times[0] = from;
            Add(to);
        }

        /// <summary>Returns a copy of a row with the numbers at a time.</summary>
        public StateObject Show(StateObject row, double time)
        {
            Forget(time);
            double part = Part(time);
            numbers.Clear();
            for (int i = 0; i < names.Count; i++) numbers.Add(At(i, part));
            next = 0;
            Visit(view = row.CopyTo(view), row.Form, null, null, true);
            return view;
        }

        /// <summary>Drops the points that are not needed from a time on.</summary>
        public void Forget(double time)
        {
            for (; times.Count > 1 && times[1] <= time; times.RemoveAt(0)) points.RemoveRange(0, names.Count);
        }

        void Add(double time)
        {
            times.Add(time);
            foreach (double n in numbers) points.Add(n);
        }

        /// <summary>Returns the fraction of the first segment that is covered at a time.</summary>
        double Part(double time)
        {
            if (times.Count == 1 || time <= times[0]) return 0;
            for (int i = 0; i < names.Count && Options != null; i++)
                if (FullTurn(i) == 0 && Math.Abs(Distance(i)) > Options.Teleport) return 1;
            return (time - times[0]) / (times[1] - times[0]);
        }

        double At(int i, double part) => part == 0 ? points[i] : part < 1 && double.IsFinite(Distance(i)) ? points[i] + part * Distance(i) : points[names.Count + i];

        double FullTurn(int i) => Options?.Angles != null && Options.Angles.TryGetValue(names[i], out double turn) ? turn : 0;

        double Distance(int i)
        {
            double d = points[names.Count + i] - points[i], turn = FullTurn(i);
            return turn > 0 ? d - turn * Math.Round(d / turn) : d;
        }

        /// <summary>Reads or writes the smooth fields of an object, and collects their names if asked to.</summary>
        void Visit(StateObject o, Form form, List<string> found, string prefix, bool write)
        {
            foreach (Form f in form.Fields)
            {
                Slot missing = default;
                ref Slot s = ref o == null || f.Slot >= o.Slots.Length ? ref missing : ref o.Slots[f.Slot];
                object inner = s.Kind == ValueKind.Object ? s.Object : null;
                if (f.Inner.Kind == FormKind.Struct) Visit(inner as StateObject, f.Inner, found, found == null ? null : $"{prefix}{f.Name}.", write);
                else if ((f.Marks & Marks.Vector) != 0)
                {
                    List<Row> items = (inner as StateCollection)?.Items;
                    for (int i = 0; i < 4; i++)
                    {
                        found?.Add($"{prefix}{f.Name}.{i}");
                        Visit(ref i < items?.Count ? ref items[i].Value : ref missing, write);
                    }
                }
                else if ((f.Marks & Marks.Smooth) != 0)
                {
                    found?.Add(prefix + f.Name);
                    Visit(ref s, write);
                }
            }
        }

        void Visit(ref Slot s, bool write)
        {
            bool present = s.Kind is ValueKind.Number or ValueKind.Integer;
            if (!write) numbers.Add(present ? s.Number : double.NaN);
            else if (next++ < numbers.Count && present && !double.IsNaN(numbers[next - 1])) (s.Kind, s.Number) = (ValueKind.Number, numbers[next - 1]);
        }
    }
}
