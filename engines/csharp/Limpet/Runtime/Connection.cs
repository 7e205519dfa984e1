using System;

namespace Limpet
{
    /// <summary>One socket to one gateway, with its heartbeat and its rate limit. Times are in milliseconds.</summary>
    sealed class Connection
    {
        const double WelcomeMs = 15_000, PingMs = 2_000;
        const double WakeMs = 3_000; // for a sign of life after the game was paused
        const double CooldownMs = 1_000; // after the gateway has read what exceeded its rate limit
        const double Share = 0.9; // of the rate limit that is used
        const int SendAhead = 256 << 10; // bytes that may wait in the socket

        public readonly ISocket Socket;
        readonly Func<double> clock;
        readonly double openMs;
        byte[] hello;
        double age, quiet, heartbeat, pingAt;
        double frameRate = 120, byteRate = 64 << 10, framesPaid, bytesPaid; // when what was sent is within the rate
        long restEcho; // the ping whose pong ends a rest, or 0

        /// <param name="openMs">How long the socket may take to open, if that is less than the time for the whole handshake.</param>
        public Connection(ISocket socket, byte[] hello, Func<double> clock, double openMs)
        {
            (Socket, this.hello, this.clock, this.openMs) = (socket, hello, clock, openMs);
        }

        public bool Welcomed { get; private set; }
        public double WelcomedAt { get; private set; }
        public double Rtt { get; private set; }

        /// <summary>The error frame that explains the close which follows it.</summary>
        public LimpetException LastError { get; set; }

        /// <summary>When to move to another gateway.</summary>
        public double MoveAt { get; set; } = double.PositiveInfinity;

        /// <summary>Whether an input may be sent now. Up to a second's worth is sent at once.</summary>
        public bool Ready => !Throttled && Socket.Buffered < SendAhead;

        /// <summary>Whether the gateway's rate limit holds inputs back.</summary>
        public bool Throttled => restEcho != 0 || Math.Max(framesPaid, bytesPaid) - clock() >= 1_000;

        public void Send(byte[] frame)
        {
            double now = clock();
            framesPaid = Math.Max(framesPaid, now) + 1_000 / (Share * frameRate);
            bytesPaid = Math.Max(bytesPaid, now) + 1_000 * frame.Length / (Share * byteRate);
            Socket.Send(frame);
        }

        /// <summary>Records that a frame has arrived.</summary>
        public void Received(in Frame f)
        {
            quiet = 0;
            if (f.Type == FrameType.Welcome)
            {
                (Welcomed, WelcomedAt, heartbeat) = (true, clock(), Math.Max(f.Heartbeat, 200));
                if (f.FrameRate > 0) frameRate = f.FrameRate;
                if (f.ByteRate > 0) byteRate = f.ByteRate;
            }
            if (f.Type != FrameType.Pong) return;
            double sample = Math.Max(0, clock() - f.Echo / 1_000.0);
            if (sample < PingMs || Rtt == 0) Rtt = Rtt == 0 ? sample : 0.7 * Rtt + 0.3 * sample; // a pause is no round trip
            if (restEcho == 0 || f.Echo < restEcho) return;
            restEcho = 0;
            framesPaid = Math.Max(framesPaid, clock() + 1_000 + CooldownMs);
        }

        /// <summary>Holds inputs until the gateway has read what exceeded its rate limit.</summary>
        public void Rest() => restEcho = Ping();

        /// <summary>Lets time pass, and returns why the connection must end, or null.</summary>
        /// <param name="running">The part of the time in which the game was running. Only that counts toward timeouts.</param>
        public string Tick(double passed, double running)
        {
            age += running;
            if (hello != null && Socket.Opened)
            {
                Send(hello);
                hello = null;
            }
            if (!Welcomed) return age > WelcomeMs || hello != null && age > openMs ? "no gateway answers" : null;
            if (clock() >= pingAt) Ping();
            if (passed > 2 * heartbeat) quiet = Math.Max(quiet, 2 * heartbeat - WakeMs);
            else quiet += running;
            return quiet > 2 * heartbeat ? "nothing received from the gateway" : null;
        }

        long Ping()
        {
            long echo = (long)(clock() * 1_000) + 1;
            pingAt = clock() + Math.Min(PingMs, heartbeat / 2);
            Send(new FrameWriter(FrameType.Ping).U64(echo).ToArray());
            return echo;
        }
    }
}
