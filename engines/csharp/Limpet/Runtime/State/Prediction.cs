using System;
using System.Collections.Generic;

namespace Limpet
{
    /// <summary>Predicts a row by applying the inputs that the room's state does not include yet.</summary>
    sealed class Prediction : IDisposable
    {
        const int MaxInputs = 1024;
        const double CorrectionMs = 150;

        readonly Func<StateObject> find;
        readonly Action<StateObject, object> step;
        readonly List<Prediction> all;
        readonly List<(long N, object Input)> inputs = new List<(long, object)>();
        StateObject predicted;
        Track track;
        double sentAt = double.NegativeInfinity, interval = 50; // ms between steps

        public Prediction(Func<StateObject> find, Action<StateObject, object> step, List<Prediction> all) => (this.find, this.step, this.all) = (find, step, all);

        public StateObject Row { get; private set; }

        public void Dispose() => all.Remove(this);

        /// <summary>Discards all steps, because input numbers restart in another room.</summary>
        public void Restart()
        {
            inputs.Clear();
            Row = null;
        }

        public void Sent(long n, object input, double now)
        {
            inputs.RemoveAll(earlier => earlier.N == n); // it replaces that one
            if (inputs.Count == MaxInputs) inputs.RemoveAt(0);
            inputs.Add((n, input));
            if (now - sentAt < 4 * interval) interval = Math.Max(1, interval + (now - sentAt - interval) / 10);
            sentAt = now;
            if (Row == null) return;
            step(predicted, input);
            if (track.Read(predicted)) track.Turn(now, now + interval);
        }

        /// <summary>Replays the inputs that a new state does not include. Those after durable may be undone by a rewind.</summary>
        public void Reconcile(long durable, double now)
        {
            StateObject row = find(), previous = Row;
            Row = null;
            if (row?.Form == null) return;
            Form field = Array.Find(row.Form.Fields, f => (f.Marks & Marks.Applied) != 0);
            long applied = row.Slots[field?.Slot ?? throw new InvalidOperationException("a predicted row needs a field of the type rooms.Applied")].Steps;
            while (inputs.Count > 0 && inputs[0].N <= Math.Min(applied, durable)) inputs.RemoveAt(0);
            predicted = row.CopyTo(predicted);
            foreach (var (n, input) in inputs)
                if (n > applied) step(predicted, input);
            if (row != previous) track = new Track(predicted, now);
            else if (track.Read(predicted)) track.Turn(now, now + CorrectionMs);
            Row = row;
        }

        public StateObject View(double now, SmoothOptions options)
        {
            track.Options = options;
            return track.Show(predicted, now);
        }
    }
}
