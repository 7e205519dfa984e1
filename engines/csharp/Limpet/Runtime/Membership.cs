using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Threading;

namespace Limpet
{
    /// <summary>The protocol's rules for one membership: joins, resumes, transfers, and the order of states and messages.</summary>
    sealed class Membership
    {
        const int MaxJoinData = 4096, SettingsPart = 16_000, MaxState = 4 << 20, MaxHeld = 12 << 20, HeldCost = 64;
        const double AckMs = 5_000, ResyncMs = 10_000, ThrottledMs = 10_000;
        const int Repeated = 1, Reclaim = 2; // flags of a join

        public readonly Room Room;
        readonly LimpetClient client;
        readonly JoinMode mode;
        readonly byte[] data, filter;
        readonly byte[] settings; // null unless the game has called Create
        readonly byte[] creation = Guid.NewGuid().ToByteArray(); // makes it safe to repeat that
        readonly byte[] joinId = Identity.RandomId(); // by which a gateway recognizes a repeated join
        readonly double timeoutMs;
        readonly CancellationToken cancellation;
        readonly MemoryStream fragments = new MemoryStream();
        readonly List<Frame> held = new List<Frame>(); // messages and answers that wait for their state
        byte[] token;
        string kind, name;
        long member, epoch, incarnation, count, heldBytes, expected;
        long positionEpoch, delivered, received; // the last two are numbers of reliable messages
        double waited, unacked, retryAt, pausedUntil, expectedAt, resyncedAt = double.NegativeInfinity, throttledAt = double.NegativeInfinity;
        double stateBeganAt; // when the first fragment of the last state arrived
        int failures, joinFlags;
        bool owed, acked, dropped, leaving, givesUp, resyncing;
        bool reconnecting, roomPaused; // until the next joined or attached

        public Membership(LimpetClient client, Room room, string kind, string name, JoinOptions options, byte[] settings)
        {
            (this.client, Room, this.kind, this.name) = (client, room, kind, name);
            (timeoutMs, cancellation) = (options.TimeoutMs, options.Cancellation);
            this.settings = settings;
            joinFlags = options.Reclaim ? Reclaim : 0;
            mode = settings != null ? JoinMode.Create : options.Mode ?? (name == "" ? JoinMode.Any : JoinMode.JoinOrCreate);
            (data, filter) = (Json.Payload(options.Data), Json.Payload(options.Filter));
            Inputs = new Inputs(client.Options, client.Events);
            if (settings == null && mode == JoinMode.Any != (name == "")) throw new ArgumentException("the mode Any takes no room name, and the others need one");
            if (mode != JoinMode.Any && filter.Length > 0) throw new ArgumentException("a filter requires the mode Any");
            if (data.Length > MaxJoinData) throw new ArgumentException($"join data of {data.Length} bytes: want at most {MaxJoinData}");
            if (settings != null && (options.Mode ?? mode) != mode) throw new ArgumentException("Create takes no mode");
            Requests(); // an invalid join throws here
        }

        public Inputs Inputs { get; private set; }

        /// <summary>The ref of the join or resume in flight, or 0.</summary>
        public long Ref { get; private set; }

        /// <summary>The room's handle on the current connection, or 0.</summary>
        public long Handle { get; private set; }

        public LimpetException Ended { get; private set; }

        /// <summary>Whether the member has been transferred, while the game still sees the previous room.</summary>
        public bool InTransit { get; private set; }

        /// <summary>Whether the join has succeeded, so that further requests are resumes.</summary>
        public bool HasSeat => token != null;

        public bool AwaitsState => Ref != 0 || owed || fragments.Length > 0;

        public LimpetStatus Status
        {
            get
            {
                if (Ended != null) return LimpetStatus.Left;
                if (reconnecting) return LimpetStatus.Reconnecting;
                if (client.Connector.Doubted) return LimpetStatus.Unstable;
                return roomPaused ? LimpetStatus.Paused : LimpetStatus.Live;
            }
        }

        /// <summary>Sends an input or a request, and returns its number.</summary>
        public long Send(BufferedInput input)
        {
            if (Ended != null || leaving) throw new LimpetException(Code.Left, "the membership has ended");
            if (mode == JoinMode.Spectate) throw new LimpetException(Code.Unauthorized, "spectators cannot send");
            long limit = client.InputLimit - (input.Settle != null ? 8 : 0) - (input.View > 0 ? 9 : 0);
            if (input.Payload.Length > limit) throw new LimpetException(Code.TooBig, $"input of {input.Payload.Length} bytes: want at most {limit}");
            if (InTransit) return input.Settle == null ? 0 : throw Transferred();
            input.At = client.Clock();
            long n = Inputs.Add(input, offline: Handle == 0);
            client.Flush();
            bool heldBack = Handle != 0 && Inputs.HasUnsent && client.Connector.Current.Throttled;
            if (heldBack && input.Latest == null && client.Clock() - throttledAt >= ThrottledMs)
            {
                throttledAt = client.Clock();
                Room.OnThrottled();
            }
            return n;
        }

        public bool IsLeaving => leaving && Ended == null;

        /// <param name="givesUpSeat">Whether a seat that belongs to the user ends too.</param>
        public void Leave(bool givesUpSeat = false)
        {
            if (leaving || Ended != null) return;
            (leaving, givesUp) = (true, givesUpSeat);
            AddLeave();
            client.Flush();
        }

        void AddLeave() => Inputs.Add(new BufferedInput { Type = FrameType.Leave, At = client.Clock(), GivesUp = givesUp });

        public byte[] NextInput() => Handle == 0 || client.Clock() < pausedUntil ? null : Inputs.Take(Handle);

        void ReportAges() => client.Link?.Send(Inputs.Ages(Handle, client.Clock()));

        public void Tick(double running)
        {
            if (Ended != null) return;
            if (Room.IsJoining && (cancellation.IsCancellationRequested || token == null && (waited += running) > timeoutMs))
            {
                Room.OnJoinFailed(cancellation.IsCancellationRequested ? null : client.Timeout);
                Leave(); // in case the join still succeeds
            }
            if (leaving && token == null && Ref == 0) End(new LimpetException(Code.Left, ""));
            unacked = Handle != 0 && Inputs.Waits ? unacked + running : 0;
            if (unacked > AckMs) Resend(Inputs.Applied + 1);
            Room.OnTick();
        }

        /// <summary>Sends the join or the resume, if it is due.</summary>
        public void Request()
        {
            Connection connection = client.Connector.Current;
            bool isDue = Ended == null && Handle == 0 && Ref == 0 && client.Clock() >= retryAt;
            if (connection == null || !isDue || Blocked()) return;
            Ref = client.NextRef();
            Requests().ForEach(connection.Send);
        }

        /// <summary>Handles the loss of the connection.</summary>
        public void Drop(LimpetException why)
        {
            if (Ref != 0) joinFlags |= Repeated;
            reconnecting = true;
            Room.UpdateStatus();
            if (Handle != 0 && !dropped) Room.OnDropped(why);
            dropped |= Handle != 0;
            (Ref, Handle, received) = (0, 0, delivered);
            Discard();
        }

        public void End(LimpetException why)
        {
            if (Ended != null) return;
            Release();
            (Ended, Ref, Handle) = (why, 0, 0);
            Inputs.Settle(1, long.MaxValue, null, why);
            Room.OnLeft(why);
        }

        /// <summary>Resumes without a position, which makes the room send its initial messages again.</summary>
        public void Resync(string why)
        {
            (resyncing, positionEpoch, delivered) = (true, 0, 0);
            client.Reconnect(why);
        }

        public void Receive(in Frame f)
        {
            switch (f.Type)
            {
                case FrameType.Joined or FrameType.Attached: Attach(f); break;
                case FrameType.Message when f.Seq > received:
                    (received, count) = (f.Seq, count + 1);
                    DeliverOrHold(f);
                    break;
                case FrameType.Latest or FrameType.Ephemeral or FrameType.Answer: DeliverOrHold(f); break;
                case FrameType.State: TakeState(f); break;
                case FrameType.Owed: Owe(); break;
                case FrameType.Ack: Acknowledge(f); break;
                case FrameType.Expect: Expect(f.N); break;
                case FrameType.Led: Transfer(f); break;
                case FrameType.Left: End(f.Error); break;
                case FrameType.Probe: client.Link?.Send(new FrameWriter(FrameType.Echo).U32(Handle).U32(f.Echo).ToArray()); break;
                case FrameType.Waiting:
                    roomPaused |= f.Code != Code.Busy;
                    Room.UpdateStatus();
                    Room.OnWaiting(f.Code, f.Ms);
                    break;
                case FrameType.Failed: Room.OnInputFailed(f.N, f.Error); break;
                case FrameType.Store: Room.OnStore(f.Running); break;
                case FrameType.Notice: Room.OnNotice(f.Text); break;
                case FrameType.Timing:
                    (Inputs.KeepsTimes, Inputs.Ticks) = (true, f.Ticks);
                    if (f.Asks) ReportAges();
                    break;
                case FrameType.Paused:
                    roomPaused = f.Paused;
                    Room.UpdateStatus();
                    break;
                case FrameType.Skipped when f.From <= Inputs.GivenUp: // replaced inputs are no loss
                    Inputs.Settle(f.From, f.To, null, new LimpetException(Code.AnswerLost, "the input buffer overflowed and the request was dropped"));
                    Room.OnSkipped(f.From, Math.Min(f.To, Inputs.GivenUp));
                    break;
                case FrameType.Error when f.Ref != 0: Rejected(f.Error); break;
                case FrameType.Error when f.Error.Retryable: // an input was rejected
                    pausedUntil = client.Clock() + Math.Max(f.Ms, 20);
                    Resend(Inputs.Applied + 1);
                    break;
                case FrameType.Error: Room.OnError(f.Error); break;
            }
        }

        static LimpetException Transferred() => new LimpetException(Code.AnswerLost, "the member was transferred before the room responded");

        /// <summary>Returns the frames of a join or a resume.</summary>
        List<byte[]> Requests()
        {
            var frames = new List<byte[]>();
            bool creates = token == null && settings != null;
            for (int at = 0; creates && at < Math.Max(1, settings.Length); at += SettingsPart)
            {
                byte[] part = settings.AsSpan(at, Math.Min(SettingsPart, settings.Length - at)).ToArray();
                frames.Add(new FrameWriter(FrameType.Settings).U32(Ref).Rest(creation).Str8(name).Rest(part).ToArray());
            }
            FrameWriter frame = token != null ? new FrameWriter(FrameType.Resume).U32(Ref).Bytes16(token).U64(positionEpoch).U64(delivered)
                : filter.Length > 0 ? new FrameWriter(FrameType.Find).U32(Ref).Str8(kind).Bytes16(filter)
                : new FrameWriter(FrameType.Join).U32(Ref).U8((int)mode).Str8(kind).Str8(creates ? "" : name);
            frame.Bytes16(data);
            if (token == null) frame.Rest(joinId).U8(joinFlags);
            frames.Add(frame.ToArray());
            return frames;
        }

        // A connection can be in a room only once, so a join waits while what may be the same room is being left.
        bool Blocked() => token == null && client.Memberships.Exists(m =>
            m.leaving && m.Ended == null && m.kind == kind && (name == "" || m.name == "" || m.name == name));

        void Rejected(LimpetException why)
        {
            Ref = 0;
            if (token == null ? why.Code != Code.Full : !why.Retryable)
            {
                End(why);
                return;
            }
            double delay = client.Connector.Schedule.Backoff(why.RetryMs, failures++);
            (retryAt, waited) = (client.Clock() + delay, -delay);
            if (token == null) client.ReportFull(why.Text);
            else Room.OnWaiting(why.Code, 0);
        }

        void Attach(in Frame f)
        {
            if (f.Epoch < epoch || incarnation != 0 && f.Incarnation != incarnation)
            {
                client.Reconnect("an earlier host or another room responded");
                return;
            }
            bool first = incarnation == 0;
            // A room responds to a resync as if it had been restored. Within one epoch that is a gap.
            How how = resyncing && f.How == How.Rewound && f.Epoch == epoch ? How.Gap : f.How;
            if (f.Token.Count > 0 || token == null) token = f.Token.ToArray();
            // A new owner cannot know of a rewind if the store has lost writes that it had confirmed.
            bool undone = f.Epoch > epoch && f.Applied < Inputs.Applied;
            if (undone && how == How.Gap) how = How.Rewound;
            if (undone && how == How.Resumed)
            {
                Resync("the room has lost applied inputs");
                return;
            }
            if (f.Type == FrameType.Joined) (Ref, Handle, kind, name, member) = (0, f.Handle, f.Kind, f.Name, f.Member);
            if (how != How.Resumed) Discard();
            if (held.Count == 0) delivered = f.Seq;
            (epoch, positionEpoch, incarnation, received, count) = (f.Epoch, f.Epoch, f.Incarnation, f.Seq, f.Count);
            (resyncing, failures, expected, unacked, pausedUntil) = (false, 0, 0, 0, 0);
            Inputs.Attach(f.Applied, f.Durable);
            if (Inputs.KeepsTimes) ReportAges();
            (reconnecting, roomPaused) = (false, false);
            Room.OnAttached(client.Connector.Current.SentAfter);
            if (dropped) Room.OnResumed();
            dropped = false;
            Room.OnStore(true);
            if (!f.Shares)
            {
                Enter();
                Room.OnNoState();
            }
            if (how == How.Joined ? f.From > 0 : !first && how != How.Resumed) Room.OnBreak(how == How.Rewound, f.From, f.To);
            if (f.Shares) Owe();
            else Release();
        }

        void Transfer(in Frame f)
        {
            Release();
            Inputs.Settle(1, long.MaxValue, null, Transferred());
            Inputs = new Inputs(client.Options, client.Events);
            if (leaving) AddLeave();
            (token, kind, name, InTransit) = (f.Token.ToArray(), f.Kind, f.Name, true);
            Ref = Handle = epoch = incarnation = positionEpoch = delivered = received = 0;
            retryAt = 0;
        }

        // Shows the game the room that the member is in.
        void Enter()
        {
            Room.OnEntered(kind, name, member, InTransit);
            InTransit = false;
        }

        void Owe()
        {
            owed = true;
            fragments.SetLength(0);
        }

        void TakeState(in Frame f)
        {
            if (owed && (f.Flags & Frame.CatchesUp) == 0) return;
            if (fragments.Length + f.Payload.Count > MaxState) throw new InvalidDataException("the shared state is too large");
            if (fragments.Length == 0) stateBeganAt = client.Clock();
            fragments.Write(f.Payload);
            if ((f.Flags & Frame.More) != 0) return;
            if (owed) Enter();
            Room.OnState(fragments.GetBuffer(), (int)fragments.Length, f.Version, stateBeganAt, late: owed);
            fragments.SetLength(0);
            Release();
        }

        void DeliverOrHold(in Frame f)
        {
            if (!owed) Deliver(f);
            if (!owed || f.Type == FrameType.Ephemeral) return;
            for (int i = held.Count - 1; i >= 0 && f.Type == FrameType.Latest; i--)
            {
                if (held[i].Type != FrameType.Latest || held[i].Key != f.Key) continue;
                heldBytes -= held[i].Payload.Count + HeldCost;
                held.RemoveAt(i);
            }
            held.Add(f);
            if ((heldBytes += f.Payload.Count + HeldCost) > MaxHeld) Resync("too many messages arrived before their state");
        }

        void Deliver(in Frame f)
        {
            if (f.Type == FrameType.Message) delivered = f.Seq;
            var message = new Message { Bytes = f.Payload, Key = f.Key };
            if (f.Type == FrameType.Answer)
            {
                Inputs.Settle(f.N, f.N, message, f.Code == Code.None ? null : new LimpetException(f.Code, Encoding.UTF8.GetString(f.Payload)));
                return;
            }
            message.Delivery = (Delivery)(f.Type - FrameType.Message);
            Room.OnMessage(message);
        }

        // Delivers what has waited for a state.
        void Release()
        {
            foreach (Frame f in held) Deliver(f);
            if (acked) Room.OnAcked();
            Discard();
            (owed, delivered) = (false, Math.Max(delivered, resyncing ? 0 : received));
        }

        void Discard()
        {
            held.Clear();
            fragments.SetLength(0);
            (heldBytes, acked) = (0, false);
        }

        void Acknowledge(in Frame f)
        {
            if (f.Applied > Inputs.Applied) unacked = 0;
            Inputs.Acknowledge(f.Applied, f.Durable);
            if (owed) acked = true;
            else Room.OnAcked();
            if (f.Count <= count) return;
            count = f.Count;
            if (client.Clock() - resyncedAt < ResyncMs)
            {
                Room.OnBreak(false, 0, 0);
                return;
            }
            resyncedAt = client.Clock();
            Resync("messages are missing");
        }

        // The room reports the same number for every input after a lost one, so inputs are resent only once.
        void Expect(long n)
        {
            if (n == expected && client.Clock() - expectedAt < Math.Max(100, 2 * client.Rtt)) return;
            (expected, expectedAt) = (n, client.Clock());
            Resend(n);
        }

        void Resend(long from)
        {
            unacked = 0;
            Inputs.Rewind(from);
        }
    }
}
