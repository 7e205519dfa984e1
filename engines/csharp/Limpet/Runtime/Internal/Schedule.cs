using System;

namespace Limpet.Internal
{
    /// <summary>How a connection or an attempt has ended.</summary>
    enum Outcome { Lost, TimedOut, Failed }

    /// <summary>
    /// Says when a client makes its next attempt to connect, and how long the socket may take to open. It backs off, except
    /// while it searches for a path or the gateway restarts. Times are in milliseconds.
    /// </summary>
    sealed class Schedule
    {
        const double BackoffMs = 250, MaxBackoffMs = 10_000;
        const double StableMs = 10_000; // a connection of this age resets the backoff
        const double UsefulMs = 1_000; // one of this age ends the long delays
        const double FirstLateMs = 5_000; // it grows with each attempt
        const double SearchLateMs = 3_800; // TCP sends its third SYN after 3 s at the latest, and a handshake follows
        const double SearchMs = 50_000; // by default, a seat is held for two heartbeats and the grace period
        const double SearchOpenMs = 10_000, SearchDelayMs = 2_000;
        const double RestartMs = 3_000, RestartDelayMs = 150; // the only gateway may refuse connections while it restarts
        const int FreeRaces = 2;
        const double RaceDelayMs = 500, MaxRaceDelayMs = 8_000, ForgetRaceMs = 10_000;

        readonly Func<double> clock;
        readonly Random random;
        double? searchBegan, restartBegan;
        double races, racedAt; // doubts that have led to an attempt, as counted at that time
        int failures;

        public Schedule(Func<double> clock, Random random) => (this.clock, this.random, racedAt) = (clock, random, clock());

        public bool IsSearching => clock() - searchBegan < SearchMs;

        double RecentRaces => Math.Max(0, races - (clock() - racedAt) / ForgetRaceMs);

        /// <summary>Records a doubt, and returns the delay of its first attempt, which grows if doubts are frequent.</summary>
        public double Doubted()
        {
            searchBegan ??= clock();
            double excess = Math.Ceiling(RecentRaces) - FreeRaces;
            return excess < 0 ? 0 : Math.Min(MaxRaceDelayMs, RaceDelayMs * Math.Pow(2, excess)) * (1 + random.NextDouble() / 4);
        }

        /// <summary>Records that a doubt has lasted long enough for an attempt.</summary>
        public void Raced() => (races, racedAt) = (RecentRaces + 1, clock());

        /// <summary>Records that the network may have changed.</summary>
        public void Woke() => searchBegan = clock();

        /// <summary>Records that a gateway has answered.</summary>
        public void Reached() => searchBegan = null;

        /// <summary>Records that the gateway is shutting down.</summary>
        public void Restarting() => restartBegan = clock();

        /// <summary>Records the end of a connection that was welcomed.</summary>
        /// <param name="ageMs">The time since its attempt began.</param>
        /// <param name="deliveredMs">The time from its welcome to its last message.</param>
        public void Ended(double ageMs, double deliveredMs)
        {
            if (ageMs >= StableMs) failures = 0;
            // One step remains, so that its jitter spreads the clients of a gateway that keeps closing them all.
            if (ageMs >= UsefulMs) failures = Math.Min(failures, 1);
            if (deliveredMs >= UsefulMs) races = 0;
        }

        /// <summary>Returns the time after which an attempt that starts now is late.</summary>
        public double LateMs() => IsSearching ? SearchLateMs + 200 * random.NextDouble() : FirstLateMs * (1 + failures);

        /// <summary>Returns how long its socket may take to open, if that is less than the time for the whole handshake.</summary>
        public double OpenMs() => IsSearching ? SearchOpenMs : double.PositiveInfinity;

        /// <summary>Returns the delay of the next attempt.</summary>
        public double Delay(Outcome last)
        {
            if (last == Outcome.TimedOut && IsSearching) return 0;
            if (last == Outcome.Failed && clock() - restartBegan < RestartMs) return RestartDelayMs * (1 + random.NextDouble());
            double ms = last == Outcome.Lost && failures == 0 ? 0 : Backoff(0, failures);
            failures++;
            return IsSearching ? ms % SearchDelayMs : ms;
        }

        /// <summary>Returns the delay that the gateway has asked for with jitter, or else an exponential backoff.</summary>
        public double Backoff(long retryMs, int attempt) =>
            retryMs > 0 ? retryMs + random.NextDouble() * BackoffMs : random.NextDouble() * Math.Min(MaxBackoffMs, BackoffMs * Math.Pow(2, attempt));
    }
}
