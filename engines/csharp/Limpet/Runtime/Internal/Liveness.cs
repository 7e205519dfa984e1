using System;
using System.Linq;

namespace Limpet.Internal
{
    /// <summary>
    /// Decides when a connection is in doubt: it has been asked for a sign of life, and has delivered nothing for a few
    /// round trips since. "Connection states" in docs/reference/protocol.md has the rules.
    /// </summary>
    sealed class Liveness
    {
        const double QuietMs = 500; // of silence after traffic, until a ping
        const double RepeatMs = 1_000; // from a pong to the next ping
        const double WaitingMs = 3_200; // of silence until a ping, while no message is expected
        const double BurstMs = 250; // messages within this time count as one
        const double StreamMs = 1_200; // the longest gap in a stream of messages
        const double JitterMs = 100; // by which the next gap may be longer
        const double MarginMs = 300, MinPatienceMs = 500, UnknownRttMs = 500;
        const int Large = 8 << 10; // a smaller message passes in the time that any answer is given
        const double SlowestRate = 8; // bytes per millisecond
        const double Never = double.PositiveInfinity;

        readonly GameLoop loop;
        int largeSize; // of the last large message, until a later ping is answered
        bool isUrgent; // the current check
        readonly double[] samples = new double[3]; // the last round trips that did not overlap, newest first

        // By GameLoop.Listened.
        double heardAt, pingAt = Never;
        double askedAt = Never; // the first ping since heardAt
        double checkedAt = Never; // until a ping from then on is answered or overdue
        double burstAt, gap; // when the gateway's last burst of traffic began, and how long after the one before
        double patientUntil; // silence needs no ping until then, unless a reply is awaited

        // By GameLoop.Clock, like the echoes of pings.
        double largeAt, checkSentAt;
        double? sampledAt; // until the first, Rtt may be that of another path

        /// <param name="rtt">That of the previous connection.</param>
        public Liveness(GameLoop loop, double? rtt) => (this.loop, Rtt, heardAt, burstAt) = (loop, rtt, loop.Listened, loop.Listened);

        public bool Doubted { get; private set; }

        /// <summary>The round-trip time without outliers.</summary>
        public double? Rtt { get; private set; }

        /// <summary>Whether traffic arrives so often that no silence calls for a ping.</summary>
        public bool IsBusy => Math.Max(gap, loop.Listened - burstAt) < QuietMs;

        /// <param name="awaitsReply">Whether a state, an ack or a response is outstanding.</param>
        public bool WantsPing(bool awaitsReply) =>
            !Doubted && askedAt == Never && loop.Listened >= pingAt && (awaitsReply || loop.Listened >= patientUntil);

        /// <summary>Records a message from the gateway, which ends any doubt.</summary>
        /// <param name="isTraffic">False for a heartbeat.</param>
        public void Heard(int size, bool isTraffic)
        {
            (heardAt, askedAt, Doubted) = (loop.Listened, Never, false);
            pingAt = heardAt + RepeatMs;
            if (isTraffic)
            {
                Traffic(size);
                ExpectNext(heardAt);
            }
            else if (heardAt >= patientUntil) patientUntil = heardAt + WaitingMs;
        }

        /// <summary>Expects the next message of a stream after the same gap as the last.</summary>
        void ExpectNext(double now)
        {
            if (now - burstAt >= BurstMs) (gap, burstAt) = (now - burstAt, now);
            patientUntil = now + (gap <= StreamMs ? gap + JitterMs : WaitingMs);
        }

        /// <summary>Records a message in either direction that is not a heartbeat.</summary>
        public void Traffic(int size)
        {
            pingAt = Math.Min(pingAt, loop.Listened + QuietMs);
            patientUntil = Math.Min(patientUntil, loop.Listened + QuietMs);
            if (size > Large) (largeSize, largeAt) = (size, loop.Clock());
        }

        /// <summary>Records a frame that the gateway answers immediately: a ping or a hello.</summary>
        public void Asked() => askedAt = Math.Min(askedAt, loop.Listened);

        /// <summary>Records the answer to such a frame.</summary>
        public void Answered(double sentAt)
        {
            if (sentAt >= checkSentAt) checkedAt = Never;
            if (sentAt > largeAt) largeSize = 0;
            if (sentAt < loop.LongFrameAt) return; // the answer has waited for the game
            double sample = Math.Max(0, loop.Clock() - sentAt);
            if (sampledAt == null) Rtt = sample;
            if (sample < Rtt) Rtt = (Rtt + sample) / 2;
            if (sentAt < sampledAt) return; // one outage delays all answers that are on their way
            Array.Copy(samples, 0, samples, 1, samples.Length - 1);
            (samples[0], sampledAt) = (sample, loop.Clock());
            Rtt = Math.Max(Rtt.Value, samples.Min());
        }

        /// <summary>Demands a pong for the next ping, because other messages may be old.</summary>
        /// <param name="urgent">Allows it little more than one round trip.</param>
        public void Check(bool urgent)
        {
            if (checkedAt == Never) (checkedAt, checkSentAt, isUrgent) = (loop.Listened, loop.Clock(), false);
            isUrgent |= urgent;
        }

        /// <summary>Raises a doubt if an answer is overdue.</summary>
        /// <param name="expected">The size of a large message that may be on its way, or 0.</param>
        public void Judge(int expected)
        {
            if (loop.Listened >= OverdueAt(expected)) (Doubted, checkedAt) = (true, Never);
        }

        double OverdueAt(int expected)
        {
            double rtt = Rtt ?? UnknownRttMs;
            // A WebSocket shows only whole messages, so a large one in transit looks like silence.
            double patience = Math.Max(MinPatienceMs, MarginMs + 2 * rtt) + Math.Max(largeSize, expected) / SlowestRate;
            if (checkedAt == Never) return Math.Max(askedAt, heardAt + QuietMs) + patience;
            return Math.Max(checkedAt, heardAt) + (isUrgent ? Math.Max(MarginMs, 1.5 * rtt) : patience);
        }
    }
}
