using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;

namespace Limpet.Internal
{
    /// <summary>Keeps a client connected, by "Connection states" in docs/reference/protocol.md.</summary>
    /// <remarks>
    /// The invariants:
    /// 1. There is at most one connection, whose socket is open, one attempt and one late attempt, which have sent nothing.
    /// 2. An attempt whose socket opens becomes the connection. All other sockets end first, so frames never use two.
    /// 3. An attempt is running or scheduled exactly if the state is neither Open nor Closed. Only then may there be a late one.
    /// </remarks>
    sealed class Connector
    {
        const double TokenMs = 10_000;
        const double WakeMs = 1_000; // a game gets several signs of one change
        const double Never = double.PositiveInfinity, LongAgo = double.NegativeInfinity;

        public readonly Schedule Schedule;
        readonly LimpetClient client;
        readonly Identity identity;
        readonly GameLoop loop;
        readonly string[] urls;
        readonly List<string> untried = new List<string>();
        readonly Random random = new Random(Guid.NewGuid().GetHashCode());
        Connection attempt;
        Connection late; // an attempt that counts as failed, but may still open on a slow path
        string attemptUrl;
        double dialAt = LongAgo; // it stays in the past while the token is pending
        double refusedUntil = LongAgo; // by a gateway's retry_ms
        double wokeAt = LongAgo, moveAt = Never, tokenWait;
        double? lastRtt;
        bool moving, closed;
        bool greeted; // a hello has been sent since the last welcome
        bool startsRace; // the scheduled attempt is the first of a doubt
        int wakeRequested;

        public Connector(LimpetClient client, Identity identity, GameLoop loop, string[] urls)
        {
            (this.client, this.identity, this.loop, this.urls) = (client, identity, loop, urls);
            Schedule = new Schedule(loop.Clock, random);
        }

        /// <summary>The connection, which has sent its hello, or null.</summary>
        public Connection Current { get; private set; }

        public bool Doubted { get; private set; }

        public LimpetConnectionState State
        {
            get
            {
                if (closed) return LimpetConnectionState.Closed;
                if (Current == null) return attempt != null || loop.Clock() >= dialAt ? LimpetConnectionState.Connecting : LimpetConnectionState.Waiting;
                if (moving) return LimpetConnectionState.Moving;
                return Doubted ? LimpetConnectionState.InDoubt : LimpetConnectionState.Open;
            }
        }

        /// <summary>The number of connections that the network has ended, rather than the gateway or the game.</summary>
        public int Breaks { get; private set; }

        /// <summary>The gateway of the connection, or else of the last attempt.</summary>
        public string Url => Current?.Url ?? attemptUrl;

        static LimpetException ShuttingDown => new LimpetException(Code.Shutdown, "the gateway is shutting down");

        /// <summary>Reads what has arrived, and only then judges the silence.</summary>
        public void Poll()
        {
            if (Current != null) Receive(Current);
            if (late != null) PollLate();
            if (attempt != null) PollAttempt();
            bool wasTold = Interlocked.Exchange(ref wakeRequested, 0) != 0;
            if (wasTold || loop.WasSuspended) Woke(wasTold);
            if (Current?.Tick() is string why) Lose(new LimpetException(Code.ConnectionLost, why));
            if (Current != null) FollowDoubt();
            if (loop.Clock() >= moveAt) Move();
            if (!closed && loop.Clock() >= dialAt) Dial();
        }

        /// <summary>Makes the next poll check the path. It may be called from any thread.</summary>
        public void Wake() => Volatile.Write(ref wakeRequested, 1);

        /// <summary>Ends the connection and any attempt, and connects again.</summary>
        public void Reconnect(string text)
        {
            var why = new LimpetException(Code.ConnectionLost, text);
            CancelLate();
            if (Current != null)
            {
                CancelAttempt();
                Lose(why);
            }
            else if (attempt != null) FailAttempt(why, Outcome.Failed);
        }

        public void Welcomed()
        {
            greeted = false;
            Schedule.Reached();
            untried.Clear();
        }

        public void GoAway(long afterMs, long spreadMs) => moveAt = Math.Min(moveAt, loop.Clock() + afterMs + random.NextDouble() * spreadMs);

        public void Close()
        {
            closed = true;
            CancelLate();
            CancelAttempt();
            CloseConnection();
        }

        void Receive(Connection from)
        {
            LimpetException ended = from.Socket.Ended; // read first, so that no message precedes it unseen
            while (Current == from && from.Socket.Receive() is byte[] message)
            {
                try
                {
                    var frame = new Frame(message);
                    from.Received(frame, message.Length);
                    FollowDoubt();
                    client.Handle(frame);
                }
                catch (InvalidDataException e) { Reconnect(e.Message); }
                client.Events.Run();
            }
            if (Current == from && ended != null) Lose(ended);
        }

        void FollowDoubt()
        {
            if (Doubted == Current.Doubted) return;
            Doubted = Current.Doubted;
            client.OnDoubtChanged();
            if (State == LimpetConnectionState.Moving) return; // it is being replaced anyway
            CancelLate();
            CancelAttempt();
            if (State == LimpetConnectionState.InDoubt) (dialAt, startsRace) = (loop.Clock() + Schedule.Doubted(), true);
            else Schedule.Reached();
        }

        void Woke(bool wasTold)
        {
            if (Current != null && !Doubted)
            {
                Current.Check(urgent: wasTold);
                return;
            }
            double now = loop.Clock();
            Schedule.Woke();
            if (now < refusedUntil || now - wokeAt < WakeMs) return;
            CancelLate();
            if (attempt != null) CancelAttempt();
            wokeAt = dialAt = now;
        }

        void Move()
        {
            (moving, moveAt) = (true, Never);
            Schedule.Restarting();
            if (attempt == null) dialAt = loop.Clock();
        }

        void Dial()
        {
            if (startsRace) Schedule.Raced();
            startsRace = false;
            tokenWait += loop.Running;
            try
            {
                byte[] hello = identity.Hello(overdue: tokenWait > TokenMs);
                if (hello == null || closed) return;
                attemptUrl = NextUrl();
                double? rtt = Current?.UsualRtt ?? lastRtt;
                attempt = new Connection(client, loop, attemptUrl, hello, rtt, Schedule);
                (dialAt, tokenWait) = (Never, 0);
            }
            catch (Exception e) // from the game's functions
            {
                FailAttempt(new LimpetException(Code.ConnectionLost, e.Message), Outcome.Failed);
            }
        }

        string NextUrl()
        {
            if (untried.Count == 0) untried.AddRange(urls.Where(u => u != Url || urls.Length == 1));
            string url = untried[random.Next(untried.Count)];
            untried.Remove(url);
            return url;
        }

        void PollAttempt()
        {
            LimpetException ended = attempt.Socket.Ended;
            if (MayPromote(attempt, ended)) Promote();
            else if (ended != null) FailAttempt(ended, Outcome.Failed);
            else if (attempt.Tick() is string why) FailAttempt(new LimpetException(Code.ConnectionLost, why), Outcome.TimedOut);
            else if (attempt.IsLate)
            {
                // Of two late attempts the older one stays, because it is the first to open on a slow path.
                if (late == null) (late, attempt) = (attempt, null);
                FailAttempt(new LimpetException(Code.ConnectionLost, Connection.NoAnswer), Outcome.TimedOut);
            }
        }

        void PollLate()
        {
            LimpetException ended = late.Socket.Ended;
            if (MayPromote(late, ended))
            {
                CancelAttempt();
                (attempt, late) = (late, null);
                Promote();
            }
            else if (ended != null || late.Tick() != null) CancelLate();
        }

        // A socket that has ended already replaces nothing, but its messages may tell why.
        bool MayPromote(Connection candidate, LimpetException ended) => candidate.Socket.Opened && (ended == null || Current == null);

        void Promote()
        {
            CancelLate();
            if (Current != null) Lose(moving ? ShuttingDown : new LimpetException(Code.ConnectionLost, Connection.Silent));
            if (attempt == null) return; // the previous gateway has asked for a delay
            (Current, attempt) = (attempt, null);
            // If a second hello is slow too, the cause is the gateway, and a third would only start its work again.
            if (!greeted) Current.ExpectWelcome();
            Current.Greet(suspected: !greeted && Schedule.IsSearching);
            greeted = true;
            Receive(Current);
        }

        void FailAttempt(LimpetException why, Outcome outcome)
        {
            if (why.Final)
            {
                client.Close(why);
                return;
            }
            Retry(why, outcome);
            if (Current == null) client.OnDisconnected(why);
        }

        void Lose(LimpetException why)
        {
            var (lost, wasMoving) = (Current, moving);
            if (lost.LastError is LimpetException told) why = new LimpetException(why.Code, told.Text, told.RetryMs);
            if (why.Final)
            {
                client.Close(why);
                return;
            }
            if (Doubted || lost.Socket.Ended?.Code == Code.ConnectionLost) Breaks++;
            if (why.RetryMs > 0) CancelLate();
            CloseConnection();
            lastRtt = lost.UsualRtt;
            if (lost.Welcomed) Schedule.Ended(lost.LastedMs, lost.DeliveredMs);
            if (lost.Welcomed && why.Code == Code.Shutdown) Schedule.Restarting();
            if (wasMoving && attempt == null) dialAt = loop.Clock();
            if (why.RetryMs > 0 || State == LimpetConnectionState.Waiting) Retry(why, lost.Welcomed ? Outcome.Lost : Outcome.Failed);
            client.OnDisconnected(why);
        }

        void Retry(LimpetException why, Outcome outcome)
        {
            CancelAttempt();
            if (why.RetryMs > 0) dialAt = refusedUntil = loop.Clock() + Schedule.Backoff(why.RetryMs, 0);
            else dialAt = loop.Clock() + Schedule.Delay(outcome);
        }

        void CancelAttempt()
        {
            attempt?.Socket.Dispose();
            identity.ForgetPendingToken();
            (attempt, dialAt, tokenWait, startsRace) = (null, Never, 0, false);
        }

        void CancelLate()
        {
            late?.Socket.Dispose();
            late = null;
        }

        void CloseConnection()
        {
            Current?.Socket.Dispose();
            (Current, Doubted, moving, moveAt) = (null, false, false, Never);
        }
    }
}
