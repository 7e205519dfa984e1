using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>The settings of a <see cref="LimpetClient"/>. All are optional.</summary>
    public sealed class ClientOptions
    {
        /// <summary>The authentication token, or a ticket.</summary>
        public string Token;

        /// <summary>Returns a fresh token for each attempt to connect, instead of <see cref="Token"/>.</summary>
        public Func<Task<string>> GetToken;

        /// <summary>
        /// Makes the player a guest with a lasting identity. It returns the value that <see cref="SaveGuest"/> has stored
        /// under a key, or null or "" if there is none. If it throws, the client tries again later. In Unity, a client
        /// without a token uses PlayerPrefs by default.
        /// </summary>
        public Func<string, string> LoadGuest;

        /// <summary>Stores a value, which is as secret as a password, under a key.</summary>
        public Action<string, string> SaveGuest;

        /// <summary>The game's version, such as 1.4.0. The default is the one that limpet types has written.</summary>
        public string Version;

        /// <summary>The limits of the inputs that a room buffers until they are durable. Beyond them the oldest are dropped.</summary>
        public int MaxInputs = 4096, MaxInputBytes = 1 << 20;

        /// <summary>Opens a socket to a URL.</summary>
        public Func<string, ISocket> OpenSocket =
#if UNITY_WEBGL && !UNITY_EDITOR
            url => new BrowserSocket(url);
#else
            url => new NetSocket(url);
#endif

        /// <summary>Replaces the clock, in tests. It returns milliseconds, and never decreases.</summary>
        public Func<double> Clock;
    }

    public enum JoinMode
    {
        /// <summary>The room must exist.</summary>
        Join,
        /// <summary>The room must not exist.</summary>
        Create,
        JoinOrCreate,
        /// <summary>Any open room of the kind, or a new one. In a per-user kind it is the user's own room.</summary>
        Any,
        /// <summary>Watch a room without being a member.</summary>
        Spectate,
    }

    public sealed class JoinOptions
    {
        /// <summary>The default is JoinOrCreate with a name, and Any without one.</summary>
        public JoinMode? Mode;

        /// <summary>What the room's Join receives, encoded like an input.</summary>
        public object Data;

        /// <summary>Selects a room by matchmaking, with the mode Any.</summary>
        public Filter Filter;

        /// <summary>Takes back the seat that a room still holds for this user, as after a restart of the game, instead of a new one.</summary>
        public bool Reclaim = true;

        /// <summary>How long to wait for a response. Waiting for a place in a full cluster, or for the first state, does not count.</summary>
        public double TimeoutMs = 20_000;

        public CancellationToken Cancellation;
    }

    /// <summary>Selects rooms, for matchmaking or for a list.</summary>
    public sealed class Filter : IJson
    {
        /// <summary>The room's pool, and the build of its host.</summary>
        public string Pool, Build;

        /// <summary>Labels that the room must have.</summary>
        public Dictionary<string, string> Labels;

        /// <summary>The minimum number of open seats.</summary>
        public int Seats = 1;

        public object ToJson()
        {
            var json = new Dictionary<string, object>();
            if (Pool != null) json["pool"] = Pool;
            if (Labels != null) json["labels"] = Labels;
            if (Seats != 1) json["seats"] = Seats;
            if (Build != null) json["build"] = Build;
            return json;
        }
    }
}
