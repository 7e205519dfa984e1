using System;
using System.Collections.Generic;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>A membership in a room. It outlives connections, and follows the member's transfers to other rooms.</summary>
    public abstract class Room
    {
        const int MaxUnheard = 1024, MaxUnheardBytes = 1 << 20;

        internal readonly Membership Membership;
        private protected readonly EventQueue events;
        readonly LimpetClient client;
        readonly GameTypes types;
        readonly Smoother smoother = new Smoother();
        readonly Internal.RoomClock clock = new Internal.RoomClock();
        readonly List<Prediction> predictions = new List<Prediction>();
        readonly Queue<Message> unheard = new Queue<Message>(); // until Message has a handler
        readonly TaskCompletionSource<bool> left = new TaskCompletionSource<bool>();
        readonly StateChanges changes = new StateChanges();
        readonly Action raiseChanged, raiseAcked;
        StateDecoder decoder;
        long unheardBytes;
        bool unheardLost, shares;

        private protected Room(LimpetClient client, GameTypes types, string kind, string name, JoinOptions options, byte[] settings)
        {
            (this.client, this.types, events, Kind, Name) = (client, types, client.Events, kind, name);
            Membership = new Membership(client, this, kind, name, options, settings);
            decoder = new StateDecoder(types.NewState(kind), changes);
            raiseAcked = () => Acked?.Invoke();
            raiseChanged = () =>
            {
                changes.Raise(events);
                Changed?.Invoke();
            };
        }

        /// <summary>A message has arrived. Messages wait for the first handler, so none is missed after a join.</summary>
        public event Action<Message> Message;

        /// <summary>The shared state has changed. It follows the events of the state's maps and lists.</summary>
        public event Action Changed;

        /// <summary><see cref="Status"/> has changed.</summary>
        public event Action<LimpetStatus> StatusChanged;

        /// <summary>The connection was lost. The client resumes the membership by itself, and buffers inputs until then.</summary>
        public event Action<LimpetException> Dropped;

        public event Action Resumed;

        /// <summary>A range of messages, which is 0 to 0 if unknown, is lost. The room sends its initial messages again.</summary>
        public event Action<long, long> Gap;

        /// <summary>The room was restored from a checkpoint, which undoes a range of messages. It sends its initial messages again.</summary>
        public event Action<long, long> Rewound;

        /// <summary>The member is now in another room, which this object represents. The argument is the previous room's ID.</summary>
        public event Action<string> Transferred;

        /// <summary>The room has been unavailable for some milliseconds, or the client reads too slowly (Busy).</summary>
        public event Action<Code, long> Waiting;

        /// <summary><see cref="Applied"/> or <see cref="Durable"/> may have advanced.</summary>
        public event Action Acked;

        /// <summary>The room has rejected the input with a number.</summary>
        public event Action<long, LimpetException> InputFailed;

        /// <summary>The room has continued without a range of inputs, because the buffer had overflowed.</summary>
        public event Action<long, long> Skipped;

        /// <summary>
        /// The game sends faster than the gateway allows, so its inputs fall behind. It is raised at most every 10 seconds.
        /// Without a handler, it is an <see cref="Error"/> with Code.RateLimited.
        /// </summary>
        public event Action Throttled;

        /// <summary><see cref="StoreRunning"/> has changed.</summary>
        public event Action StoreChanged;

        /// <summary>An operator has sent a text to this room's players, or to all.</summary>
        public event Action<string> Notice;

        /// <summary>Something is wrong, such as a value that cannot be shared, but the membership continues.</summary>
        public event Action<LimpetException> Error;

        /// <summary>
        /// The state no longer fits the generated types: see <see cref="MismatchedFields"/>. Without a handler, it is an
        /// <see cref="Error"/> with Code.OldClient.
        /// </summary>
        public event Action<IReadOnlyList<string>> Mismatch;

        /// <summary>The membership has ended. It is the last event.</summary>
        public event Action<LimpetException> Left;

        public string Kind { get; private set; }
        public string Name { get; private set; }
        public string Id => $"{Kind}/{Name}";

        /// <summary>The player's member ID, by which shared state usually refers to it.</summary>
        public long Member { get; private set; }

        /// <summary>The shared state. It changes in place, and is replaced only by a transfer to a kind with another type of state.</summary>
        public StateObject State => decoder.Root;

        public bool IsConnected => Membership.Handle != 0;

        /// <summary>Whether the game is running, or why it is not. Inputs are accepted until it is Left.</summary>
        public LimpetStatus Status { get; private set; }

        /// <summary>Why the membership has ended, or null.</summary>
        public LimpetException Ended => Membership.Ended;

        /// <summary>The number of the last input that the room has applied.</summary>
        public long Applied => Membership.Inputs.Applied;

        /// <summary>The number of the last input that survives a crash of the room's host.</summary>
        public long Durable => Membership.Inputs.Durable;

        /// <summary>False during a store outage, while <see cref="Durable"/> does not advance.</summary>
        public bool StoreRunning { get; private set; } = true;

        /// <summary>The room's clock in milliseconds, the unit of times in the shared state. A late state does not set it back.</summary>
        public double Now => clock.At(client.Clock());

        /// <summary>The room's time of what the player sees, for lag compensation.</summary>
        public long ViewTime => smoother.ViewTime(client.Clock());

        /// <summary>The fields, such as players.gold, that the state lacks or has with another type. Their values are meaningless.</summary>
        public IReadOnlyList<string> MismatchedFields => decoder.Mismatched;

        internal bool IsJoining { get; private set; } = true;

        /// <summary>
        /// Sends an input, which the room applies exactly once, and returns its number. During a transfer the input is
        /// dropped, because it is meant for the previous room, and the result is 0.
        /// </summary>
        /// <param name="input">An instance of a generated class, a dictionary for JSON, a string or bytes.</param>
        /// <param name="latest">A key for inputs of which only the newest matters, such as steering.</param>
        /// <param name="viewTime">Usually <see cref="ViewTime"/>, if the room compensates for lag.</param>
        /// <exception cref="LimpetException">The input is too large, the membership has ended, or it is a spectator's.</exception>
        public long Send(object input, string latest = null, long viewTime = 0)
        {
            byte[] payload = Json.Payload(input);
            long n = Membership.Send(new BufferedInput { Payload = payload, Latest = latest, View = viewTime });
            for (int i = 0; i < predictions.Count && n > 0; i++) predictions[i].Sent(n, input, client.Clock());
            return n;
        }

        /// <summary>Sends a request. The task fails with a <see cref="LimpetException"/> if the room refuses it.</summary>
        public Task<T> Request<T>(IRequest<T> request, long viewTime = 0) => Call(request, viewTime, request.ReadResponse);

        /// <summary>Sends a request without a generated type.</summary>
        public Task<Message> Request(object request, long viewTime = 0) => Call(request, viewTime, response => response);

        /// <summary>Ends the membership after all earlier inputs. The task completes when it has ended, for any reason.</summary>
        public Task Leave()
        {
            Membership.Leave(givesUpSeat: true);
            return left.Task;
        }

        /// <summary>Like <see cref="Leave"/>, except that in a kind with UserSeats the user keeps her seat.</summary>
        public Task StepAway()
        {
            Membership.Leave();
            return left.Task;
        }

        /// <summary>
        /// Returns a row as it should be drawn now, with the fields that are tagged smooth interpolated or predicted. The
        /// result is a copy, which the next call for the same row reuses.
        /// </summary>
        public T Smooth<T>(T row, SmoothOptions options = null) where T : StateObject
        {
            if (row == null) return null;
            foreach (Prediction p in predictions)
                if (p.Row == row) return (T)p.View(client.Clock(), options);
            return (T)smoother.View(row, client.Clock(), options);
        }

        /// <summary>
        /// Makes <see cref="Smooth"/> predict a row that has a field of the type rooms.Applied, until the result is disposed.
        /// </summary>
        /// <param name="row">Returns the row, or null while it does not exist.</param>
        /// <param name="step">Applies an input to a copy of the row, as the room will. Do not change an input after sending it.</param>
        public IDisposable Predict<T, TInput>(Func<T> row, Action<T, TInput> step) where T : StateObject
        {
            var p = new Prediction(row, (copy, input) => { if (input is TInput typed) step((T)copy, typed); }, predictions);
            p.Reconcile(Durable, client.Clock());
            predictions.Add(p);
            return p;
        }

        Task<T> Call<T>(object request, long viewTime, Func<Message, T> read)
        {
            var result = new TaskCompletionSource<T>();
            void Settle(Message response, LimpetException error)
            {
                try { result.SetResult(error == null ? read(response) : throw error); }
                catch (Exception e) when (e is LimpetException or FormatException) { result.TrySetException(e); }
            }
            try { Membership.Send(new BufferedInput { Type = FrameType.Request, Payload = Json.Payload(request), View = viewTime, Settle = Settle }); }
            catch (LimpetException e) { result.SetException(e); }
            return result.Task;
        }

        // Membership calls the methods below while it handles a frame. They defer all calls to the game.

        private protected abstract void CompleteJoin(LimpetException error, bool canceled);

        /// <param name="why">Null if the game has canceled the join.</param>
        internal void OnJoinFailed(LimpetException why) => EndJoin(why, why == null);

        void EndJoin(LimpetException error = null, bool canceled = false)
        {
            if (IsJoining) CompleteJoin(error, canceled);
            IsJoining = false;
            UpdateStatus();
        }

        internal void UpdateStatus()
        {
            if (IsJoining || Status == Membership.Status) return;
            Status = Membership.Status;
            PostStatus(Status);
        }

        // A method of its own, because a closure is allocated even if its method returns early.
        void PostStatus(LimpetStatus status) => events.Post(() => StatusChanged?.Invoke(status));

        internal void OnAttached(double sentAfter)
        {
            clock.Attached(sentAfter);
            UpdateStatus();
        }

        internal void OnEntered(string kind, string name, long member, bool transferred)
        {
            string from = Id;
            (Kind, Name, Member) = (kind, name, member);
            if (!transferred) return;
            smoother.Restart();
            clock.Restart();
            decoder.Diverged = true;
            foreach (Prediction p in predictions) p.Restart();
            StateObject next = types.NewState(kind);
            if (next.Layout != State.Layout)
            {
                decoder.Clear();
                decoder = new StateDecoder(next, changes);
            }
            events.Post(() => Transferred?.Invoke(from));
        }

        internal void OnState(byte[] state, int size, long version, double beganAt, bool late)
        {
            string[] before = decoder.Mismatched;
            try { decoder.Apply(state, size); }
            catch (System.IO.InvalidDataException e)
            {
                OnError(new LimpetException(Code.BadFrame, e.Message));
                throw;
            }
            shares = true;
            clock.Observe(version, beganAt);
            smoother.Take(version, client.Clock(), late);
            Publish();
            if (decoder.Mismatched != before) OnMismatch(decoder.Mismatched, before);
        }

        void OnMismatch(string[] fields, string[] before)
        {
            string found = string.Join(", ", fields);
            if (found == "" || found == string.Join(", ", before)) return;
            events.Post(() =>
            {
                if (Mismatch != null) Mismatch(fields);
                else Error?.Invoke(new LimpetException(Code.OldClient, "the state does not fit the generated types: " + found));
            });
        }

        internal void OnNoState()
        {
            if (!shares) EndJoin();
            else
            {
                decoder.Clear();
                Publish();
            }
            shares = false;
        }

        void Publish()
        {
            for (int i = 0; i < predictions.Count; i++)
            {
                try { predictions[i].Reconcile(Durable, client.Clock()); }
                catch (Exception e) { events.Caught(e); }
            }
            EndJoin();
            events.Post(raiseChanged);
        }

        internal void OnMessage(Message message)
        {
            (message.Types, message.Kind) = (types, Kind);
            events.Post(() =>
            {
                if (Message != null && unheard.Count == 0 && !unheardLost) Message(message);
                else if (message.Delivery != Delivery.Ephemeral && !unheardLost) Keep(message);
            });
        }

        void Keep(Message message)
        {
            unheard.Enqueue(message);
            unheardLost = unheard.Count > MaxUnheard || (unheardBytes += message.Bytes.Count) > MaxUnheardBytes;
            if (unheardLost) unheard.Clear();
        }

        internal void OnTick()
        {
            if (Message == null) return;
            if (unheardLost) Membership.Resync("too many messages arrived before a handler was added");
            while (unheard.Count > 0) OnMessage(unheard.Dequeue());
            (unheardLost, unheardBytes) = (false, 0);
        }

        internal void OnBreak(bool rewound, long from, long to) => events.Post(() =>
        {
            decoder.Diverged |= rewound;
            unheard.Clear();
            (unheardLost, unheardBytes) = (false, 0);
            (rewound ? Rewound : Gap)?.Invoke(from, to);
        });

        internal void OnStore(bool running)
        {
            if (running != StoreRunning) events.Post(() => StoreChanged?.Invoke());
            StoreRunning = running;
        }

        internal void OnLeft(LimpetException why)
        {
            EndJoin(why);
            events.Post(() =>
            {
                while (Message != null && unheard.Count > 0) Message(unheard.Dequeue());
            });
            events.Post(() => Left?.Invoke(why));
            events.Post(() => left.SetResult(true));
        }

        internal void OnThrottled() => events.Post(() =>
        {
            if (Throttled != null) Throttled();
            else Error?.Invoke(new LimpetException(Code.RateLimited, "inputs exceed the gateway's rate limit, and fall behind"));
        });

        internal void OnAcked() => events.Post(raiseAcked);
        internal void OnDropped(LimpetException why) => events.Post(() => Dropped?.Invoke(why));
        internal void OnResumed() => events.Post(() => Resumed?.Invoke());
        internal void OnWaiting(Code code, long ms) => events.Post(() => Waiting?.Invoke(code, ms));
        internal void OnInputFailed(long n, LimpetException why) => events.Post(() => InputFailed?.Invoke(n, why));
        internal void OnSkipped(long from, long to) => events.Post(() => Skipped?.Invoke(from, to));
        internal void OnNotice(string text) => events.Post(() => Notice?.Invoke(text));
        internal void OnError(LimpetException why) => events.Post(() => Error?.Invoke(why));
    }

    /// <summary>A room whose shared state has the type T.</summary>
    public sealed class Room<T> : Room where T : StateObject
    {
        internal readonly TaskCompletionSource<Room<T>> Joining = new TaskCompletionSource<Room<T>>();
        T shared;

        internal Room(LimpetClient client, Kind<T> kind, string name, JoinOptions options, byte[] settings) : base(client, kind.Types, kind.Name, name, options, settings)
        {
            shared = (T)State;
        }

        /// <summary>The shared state. After a transfer to a kind with another type of state it is empty: see <see cref="Room.State"/>.</summary>
        public T Shared => shared = State as T ?? shared;

        private protected override void CompleteJoin(LimpetException error, bool canceled) => events.Post(() =>
        {
            if (canceled) Joining.SetCanceled();
            else if (error != null) Joining.SetException(error);
            else Joining.SetResult(this);
        });
    }
}
