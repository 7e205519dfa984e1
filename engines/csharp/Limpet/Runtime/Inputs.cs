using System;
using System.Collections.Generic;
using System.Linq;

namespace Limpet
{
    /// <summary>An input, a request or a leave.</summary>
    sealed class BufferedInput
    {
        public FrameType Type = FrameType.Input;
        public long N, View;
        public byte[] Payload = Array.Empty<byte>();
        public string Latest;

        /// <summary>Whether a leave also ends a seat that belongs to the user.</summary>
        public bool GivesUp;

        /// <summary>When the game sent it, on the client's clock.</summary>
        public double At;

        /// <summary>Completes a request with its response or an error.</summary>
        public Action<Message, LimpetException> Settle;
    }

    /// <summary>The inputs of one membership, numbered from 1 and buffered until they are durable.</summary>
    sealed class Inputs
    {
        const int MaxAges = 512; // inputs in an ages frame
        const int MaxHistory = 120, MaxHistoryBytes = 32 << 10; // of a buffer that still keeps replaced inputs

        readonly ClientOptions limits;
        readonly EventQueue events;
        readonly List<BufferedInput> kept = new List<BufferedInput>(), unanswered = new List<BufferedInput>();
        readonly Queue<BufferedInput> askAgain = new Queue<BufferedInput>(); // applied requests whose answers are missing
        long next = 1, cursor = 1, sent, bytes;

        public Inputs(ClientOptions limits, EventQueue events) => (this.limits, this.events) = (limits, events);

        public long Applied { get; private set; }
        public long Durable { get; private set; }

        /// <summary>The highest number that was dropped because the buffer was full.</summary>
        public long GivenUp { get; private set; }

        /// <summary>Whether an ack or an answer is outstanding.</summary>
        public bool Waits => cursor > Applied + 1 || unanswered.Count > 0;

        /// <summary>Whether the room keeps the times of inputs.</summary>
        public bool KeepsTimes { get; set; }

        /// <summary>Whether such a room has ticks.</summary>
        public bool Ticks { get; set; }

        public bool HasUnsent => cursor < next;

        /// <summary>
        /// Buffers an input and returns its number. It replaces the previous one with the same key in Latest, unless an
        /// input without a key came between them, which must see the earlier value.
        /// </summary>
        public long Add(BufferedInput input, bool offline = false)
        {
            for (int i = kept.Count - 1; input.Latest != null && i >= 0 && kept[i].Latest != null; i--)
            {
                if (kept[i].Latest != input.Latest) continue;
                if (KeepsReplaced(kept[i].N, offline)) break;
                if (kept[i].N > sent)
                {
                    bytes += input.Payload.Length - kept[i].Payload.Length;
                    (input.N, kept[i]) = (kept[i].N, input);
                    return input.N;
                }
                Remove(i);
                break;
            }
            input.N = next++;
            kept.Add(input);
            bytes += input.Payload.Length;
            if (input.Settle != null) unanswered.Add(input);
            for (; kept.Count > 1 && (kept.Count > limits.MaxInputs || bytes > limits.MaxInputBytes); Remove(0)) GivenUp = kept[0].N;
            return input.N;
        }

        /// <summary>
        /// Whether input n stays although a newer one has its key, because ticks have acted on it or would have. One that
        /// only waits for the rate limit is always replaced.
        /// </summary>
        bool KeepsReplaced(long n, bool offline)
        {
            bool hasSpace = kept.Count < Math.Min(MaxHistory, limits.MaxInputs / 2) && bytes < Math.Min(MaxHistoryBytes, limits.MaxInputBytes / 2);
            return Ticks && hasSpace && (n <= sent || offline);
        }

        /// <summary>Returns the frame that says how old the inputs are that the room has not applied.</summary>
        public byte[] Ages(long handle, double now)
        {
            var frame = new FrameWriter(FrameType.Ages).U32(handle);
            foreach (BufferedInput input in kept.Where(i => i.N > Applied).Take(MaxAges))
            {
                frame.U64(input.N).U32((long)Math.Min(Math.Max(now - input.At, 0), uint.MaxValue));
            }
            return frame.ToArray();
        }

        public void Acknowledge(long applied, long durable)
        {
            (Applied, Durable) = (Math.Max(Applied, applied), Math.Max(Durable, durable));
            while (kept.Count > 0 && kept[0].N <= Durable && kept[0].Type != FrameType.Leave) Remove(0);
        }

        /// <summary>Adopts the counters of the room's host, which are lower after a rewind.</summary>
        public void Attach(long applied, long durable)
        {
            (Applied, Durable) = (applied, durable);
            Acknowledge(applied, durable);
            Rewind(applied + 1);
        }

        /// <summary>Resends from number n, and asks again for the answers to earlier requests.</summary>
        public void Rewind(long n)
        {
            if (n < 1 || n > next) return;
            cursor = n;
            askAgain.Clear();
            foreach (BufferedInput request in unanswered.Where(r => r.N < n)) askAgain.Enqueue(request);
        }

        /// <summary>Completes the unanswered requests in a range of numbers.</summary>
        public void Settle(long from, long to, Message response, LimpetException error)
        {
            foreach (BufferedInput request in unanswered.FindAll(r => r.N >= from && r.N <= to))
            {
                unanswered.Remove(request);
                events.Post(() => request.Settle(response, error));
            }
        }

        /// <summary>Returns the next frame, which then counts as sent, or null.</summary>
        public byte[] Take(long handle)
        {
            if (askAgain.Count > 0) return Encode(handle, askAgain.Dequeue());
            if (cursor >= next) return null;
            int i = kept.Count;
            while (i > 0 && kept[i - 1].N >= cursor) i--;
            long from = cursor;
            cursor = i < kept.Count ? kept[i].N : next;
            if (from < cursor) return new FrameWriter(FrameType.Skip).U32(handle).U64(from).U64(cursor - 1).ToArray();
            sent = Math.Max(sent, cursor++);
            return Encode(handle, kept[i]);
        }

        byte[] Encode(long handle, BufferedInput input)
        {
            var frame = input.View > 0 ? new FrameWriter(FrameType.Timed).U64(input.View).U8((int)input.Type) : new FrameWriter(input.Type);
            frame.U32(handle).U64(input.N);
            if (input.Type == FrameType.Request) frame.U64(Math.Min(input.N, unanswered.Count > 0 ? unanswered[0].N : input.N) - 1);
            if (input.Type == FrameType.Leave) frame.U8(input.GivesUp ? 1 : 0);
            return frame.Rest(input.Payload).ToArray();
        }

        void Remove(int i)
        {
            bytes -= kept[i].Payload.Length;
            kept.RemoveAt(i);
        }
    }
}
