using System;

namespace Limpet
{
    /// <summary>One socket to one gateway, with its heartbeat and its rate limit. Times are in milliseconds.</summary>
    sealed class Connection
    {
        public const string Silent = "nothing received from the gateway";
        public const string NoAnswer = "no gateway answers";
        const double WelcomeMs = 15_000, PingMs = 2_000;
        const double PromptWelcomeMs = 5_000; // gateways allow 3 s for authentication
        const double WakeMs = 3_000; // for a sign of life after the game was paused
        const double CooldownMs = 1_000; // after the gateway has read what exceeded its rate limit
        const double Share = 0.9; // of the rate limit that is used
        const int SendAhead = 256 << 10; // bytes that may wait in the socket
        const int TlsRecord = 16 << 10; // a proxy may join a state's fragments up to this size

        public readonly ISocket Socket;
        public readonly string Url;
        readonly LimpetClient client;
        readonly Internal.GameLoop loop;
        readonly Func<double> clock;
        readonly byte[] hello;
        readonly double? previousRtt;
        readonly double lateAt, openBy; // by GameLoop.Listened
        readonly double beganAt;
        double welcomeBy = WelcomeMs; // an age
        double welcomedAt, receivedAt;
        Internal.Liveness liveness; // from Greet on
        double age, quiet, heartbeat, pingedAt = double.NegativeInfinity;
        double frameRate = 120, byteRate = 64 << 10, framesPaid, bytesPaid; // when what was sent is within the rate
        long restEcho; // the ping whose pong ends a rest, or 0

        public Connection(LimpetClient client, Internal.GameLoop loop, string url, byte[] hello, double? previousRtt, Internal.Schedule schedule)
        {
            (this.client, this.loop, clock, Url) = (client, loop, loop.Clock, url);
            (this.hello, this.previousRtt, beganAt) = (hello, previousRtt, clock());
            (lateAt, openBy) = (loop.Listened + schedule.LateMs(), loop.Listened + schedule.OpenMs());
            Socket = client.Options.OpenSocket(url);
        }

        public bool Welcomed { get; private set; }
        public bool IsLate => loop.Listened >= lateAt;
        public double LastedMs => clock() - beganAt;
        public double DeliveredMs => receivedAt - welcomedAt;
        public double Rtt { get; private set; }
        public double? UsualRtt => liveness.Rtt;
        public bool Doubted => liveness.Doubted;

        /// <summary>The error frame that explains the close which follows it.</summary>
        public LimpetException LastError { get; set; }

        /// <summary>The time of the hello. Whatever arrives was sent after it.</summary>
        public double SentAfter { get; private set; }

        /// <summary>Whether an input may be sent now. Up to a second's worth is sent at once.</summary>
        public bool Ready => !Throttled && Socket.Buffered < SendAhead;

        /// <summary>Whether the gateway's rate limit holds inputs back.</summary>
        public bool Throttled => restEcho != 0 || Math.Max(framesPaid, bytesPaid) - clock() >= 1_000;

        /// <summary>Whether silence raises a doubt.</summary>
        bool IsWatched => client.NeedsConnection && restEcho == 0;

        /// <summary>Sends the hello. Authentication takes time, so a late welcome raises a doubt only if the path is suspected already.</summary>
        public void Greet(bool suspected)
        {
            (liveness, SentAfter) = (new Internal.Liveness(loop, previousRtt), clock());
            Send(hello);
            if (suspected) liveness.Asked();
        }

        /// <summary>Shortens the wait for the welcome, except where the handshake has shown that the path or the gateway is slow.</summary>
        public void ExpectWelcome() => welcomeBy = Math.Min(WelcomeMs, age + Math.Max(PromptWelcomeMs, 2 * age));

        /// <summary>Starts the pings that follow traffic, because an HTTP request takes the same path.</summary>
        public void WatchPath() => liveness.Traffic(0);

        public void Send(byte[] frame)
        {
            liveness.Traffic(frame.Length);
            Write(frame);
        }

        /// <summary>Records that a frame has arrived.</summary>
        public void Received(in Frame f, int size)
        {
            (quiet, receivedAt) = (0, clock());
            liveness.Heard(size, f.IsKnown && f.Type != FrameType.Pong);
            if (f.Type == FrameType.Pong) Ponged(f.Echo);
            if (f.Type != FrameType.Welcome) return;
            (Welcomed, welcomedAt, heartbeat) = (true, clock(), Math.Max(f.Heartbeat, 200));
            if (f.FrameRate > 0) frameRate = f.FrameRate;
            if (f.ByteRate > 0) byteRate = f.ByteRate;
            liveness.Answered(SentAfter);
        }

        /// <summary>Holds inputs until the gateway has read what exceeded its rate limit.</summary>
        public void Rest() => restEcho = Ping();

        /// <summary>Asks for a sign of life, because the network may have changed.</summary>
        /// <param name="urgent">False if the only hint is a gap between two polls.</param>
        public void Check(bool urgent)
        {
            if (!Welcomed)
            {
                liveness.Asked();
                return;
            }
            if (IsWatched) liveness.Check(urgent);
            else if (urgent) ExpectSignOfLife();
            Ping();
        }

        /// <summary>Lets the time since the last poll pass, and returns why the socket must end, or null.</summary>
        public string Tick()
        {
            age += loop.Running;
            bool greeted = liveness != null;
            if (greeted && IsWatched) liveness.Judge(client.AwaitsState ? TlsRecord : 0);
            if (!Welcomed) return age > welcomeBy || (!greeted && loop.Listened > openBy) ? NoAnswer : null;
            double interval = liveness.IsBusy ? Math.Min(PingMs, heartbeat / 2) : heartbeat / 2;
            bool probes = liveness.WantsPing(client.AwaitsReply) && IsWatched && !client.InBackground;
            if (probes || clock() - pingedAt >= interval) Ping();
            if (loop.Passed > 2 * heartbeat) ExpectSignOfLife();
            else quiet += loop.Running;
            return quiet > 2 * heartbeat ? Silent : null;
        }

        void ExpectSignOfLife() => quiet = Math.Max(quiet, 2 * heartbeat - WakeMs);

        long Ping()
        {
            pingedAt = clock();
            long echo = (long)(pingedAt * 1_000) + 1;
            liveness.Asked();
            Write(new FrameWriter(FrameType.Ping).U64(echo).ToArray());
            return echo;
        }

        void Ponged(long echo)
        {
            double sentAt = echo / 1_000.0;
            liveness.Answered(sentAt);
            double sample = Math.Max(0, clock() - sentAt);
            if (sample < PingMs || Rtt == 0) Rtt = Rtt == 0 ? sample : 0.7 * Rtt + 0.3 * sample; // a pause is no round trip
            if (restEcho == 0 || echo < restEcho) return;
            restEcho = 0;
            framesPaid = Math.Max(framesPaid, clock() + 1_000 + CooldownMs);
        }

        void Write(byte[] frame)
        {
            double now = clock();
            framesPaid = Math.Max(framesPaid, now) + 1_000 / (Share * frameRate);
            bytesPaid = Math.Max(bytesPaid, now) + 1_000 * frame.Length / (Share * byteRate);
            Socket.Send(frame);
        }
    }
}
