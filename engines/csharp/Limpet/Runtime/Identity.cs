using System;
using System.Linq;
using System.Security.Cryptography;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>What a client says about itself in hello: its instance, its version, its token and its guest token.</summary>
    sealed class Identity
    {
        public const int Minor = 6, MinMinor = 5; // of the protocol: the client's own, and the lowest that it accepts
        const string Agent = "limpet-csharp/0.15.0";

        readonly ClientOptions options;
        readonly string[] keys; // one per gateway's address, so that no other cluster gets the guest token
        readonly byte[] instance = RandomId();
        // A new guest brings its own secret, so that it stays the same user if a welcome is lost after a join.
        readonly string newGuest = string.Concat(RandomId().Select(b => b.ToString("x2")));
        Task<string> token;
        string guest;

        public Identity(ClientOptions options, string[] urls)
        {
            if (options.LoadGuest == null != (options.SaveGuest == null)) throw new ArgumentException("set both LoadGuest and SaveGuest, or neither");
#if UNITY_2021_3_OR_NEWER
            if (options.LoadGuest == null && options.Token == null && options.GetToken == null)
            {
                options.LoadGuest = key => UnityEngine.PlayerPrefs.GetString(key);
                options.SaveGuest = (key, value) => { UnityEngine.PlayerPrefs.SetString(key, value); UnityEngine.PlayerPrefs.Save(); };
            }
#endif
            if (options.Version is string v && (v.Length > 64 || !v.All(IsInVersion)))
                throw new ArgumentException($"version {v}: want up to 64 letters, digits and characters of ._+-/");
            this.options = options;
            keys = urls.Select(url => "limpet:guest:" + new Uri(url).Authority).ToArray();
        }

        /// <summary>Returns 16 bytes that nobody can guess.</summary>
        public static byte[] RandomId()
        {
            var id = new byte[16];
            using var random = RandomNumberGenerator.Create();
            random.GetBytes(id);
            return id;
        }

        // Generated types register their version when the program starts.
        public string Version => options.Version ?? AppDomain.CurrentDomain.GetData("LimpetGameVersion") as string ?? "";

        /// <summary>The guest token, or null.</summary>
        public string Guest => guest;

        /// <summary>Whether the storage is known to have the guest.</summary>
        public bool IsStored { get; private set; }

        public Task<string> FreshToken() => options.GetToken?.Invoke() ?? Task.FromResult(options.Token);

        /// <summary>Becomes another guest, and overwrites the stored one. It throws what SaveGuest throws.</summary>
        public void Replace(string signed)
        {
            (guest, IsStored) = (signed, false);
            foreach (string key in keys) options.SaveGuest(key, signed);
            IsStored = true;
        }

        static bool IsInVersion(char c) => c < 128 && (char.IsLetterOrDigit(c) || "._+-/".Contains(c));

        /// <summary>Returns hello, or null while the token is pending. It throws what the game's functions throw.</summary>
        public byte[] Hello(bool overdue)
        {
            Task<string> pending = token ??= FreshToken();
            if (!pending.IsCompleted && !overdue) return null;
            token = null;
            byte[] bytes = Json.Payload(pending.IsCompleted ? pending.GetAwaiter().GetResult() : throw new TimeoutException("GetToken has not returned"));
            if (options.LoadGuest != null) guest ??= keys.Select(options.LoadGuest).FirstOrDefault(saved => !string.IsNullOrEmpty(saved));
            string agent = Version == "" ? Agent : $"{Agent} game-version/{Version}";
            var hello = new FrameWriter(FrameType.Hello).U8(Minor).Rest(instance).Bytes16(bytes).Str8(agent);
            return hello.Str8(guest ?? (options.LoadGuest != null && bytes.Length == 0 ? newGuest : "")).ToArray();
        }

        /// <summary>Makes the next hello ask for another token, because this one may have expired by then.</summary>
        public void ForgetPendingToken() => token = null;

        /// <summary>Keeps the guest token of a welcome.</summary>
        public void Welcomed(string signed, EventQueue events)
        {
            if (signed == "" || options.SaveGuest == null) return;
            string offered = guest;
            guest = signed;
            foreach (string key in keys)
            {
                events.Post(() =>
                {
                    string saved = options.LoadGuest(key) ?? ""; // another guest there is not overwritten
                    if (saved != signed && saved != "" && saved != offered) return;
                    if (saved != signed) options.SaveGuest(key, signed);
                    IsStored = true;
                });
            }
        }
    }
}
