using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>
    /// A connection to a cluster, which reconnects and resumes its rooms by itself. Call <see cref="Poll"/> once per frame:
    /// all events are raised, and all tasks complete, inside it. Use a client and its rooms from one thread.
    /// </summary>
    public sealed class LimpetClient : IDisposable
    {
        const int MaxSettings = 64 << 10;

        internal readonly ClientOptions Options;
        internal readonly EventQueue Events = new EventQueue();
        internal readonly List<Membership> Memberships = new List<Membership>();
        internal readonly List<RoomWatch> Watches = new List<RoomWatch>();
        internal readonly Func<double> Clock;
        internal readonly Internal.Connector Connector;

        readonly List<HttpCall> calls = new List<HttpCall>();
        /// <summary>The prefixes that gateways have told, by their URLs.</summary>
        internal readonly Dictionary<Uri, string> Prefixes = new Dictionary<Uri, string>();
        readonly Identity identity;
        readonly Internal.GameLoop loop;
        LimpetException closed;
        string lastFailure, update;
        int turn;
        long lastRef;
        bool polling;
        volatile bool inBackground;

        /// <param name="url">A gateway, such as wss://play.example. The URL of a page that it serves works too.</param>
        public LimpetClient(string url, ClientOptions options = null) : this(new[] { url }, options) { }

        /// <param name="urls">Gateways of one cluster, which the client tries in random order.</param>
        public LimpetClient(IEnumerable<string> urls, ClientOptions options = null)
        {
            string[] gateways = urls.Select(SocketUrl).Distinct().ToArray();
            if (gateways.Length == 0) throw new ArgumentException("no URL given");
            Options = options ?? new ClientOptions();
            identity = new Identity(Options, gateways);
            var watch = Stopwatch.StartNew();
            Clock = Options.Clock ?? (() => watch.Elapsed.TotalMilliseconds);
            loop = new Internal.GameLoop(Clock);
            Connector = new Internal.Connector(this, identity, loop, gateways);
#if UNITY_2021_3_OR_NEWER
            void FollowFocus(bool hasFocus) => InBackground = !hasFocus;
            UnityEngine.Application.focusChanged += FollowFocus;
            Closed += _ => UnityEngine.Application.focusChanged -= FollowFocus;
#endif
        }

        /// <summary>A gateway has accepted the client, for the first time or after <see cref="Disconnected"/>.</summary>
        public event Action Connected;

        /// <summary>The connection has ended, or an attempt has failed while there was none. The client will try again.</summary>
        public event Action<LimpetException> Disconnected;

        /// <summary>A join waits for a place in a full cluster. The text is for the player.</summary>
        public event Action<string> Full;

        /// <summary>An operator has sent a text to all players.</summary>
        public event Action<string> Notice;

        /// <summary>The game has a newer version than <see cref="Version"/>. Below its minimum, the client closes with Code.Outdated.</summary>
        public event Action<string> UpdateAvailable;

        /// <summary>The client has stopped for good, for example because its token was rejected.</summary>
        public event Action<LimpetException> Closed;

        public bool IsConnected => Link != null;

        /// <summary>The state of the connection, for logs and debug displays. <see cref="Room.Status"/> has what to tell a player.</summary>
        public LimpetConnectionState ConnectionState => Connector.State;

        /// <summary>The game's version that this client reports, or "".</summary>
        public string Version => identity.Version;

        /// <summary>The player's user name or guest ID, once connected.</summary>
        public string User { get; private set; } = "";

        /// <summary>The round-trip time to the gateway in milliseconds, including up to one frame of the game.</summary>
        public double Rtt => Link?.Rtt ?? 0;

        /// <summary>
        /// Whether the player is not looking at the game, so that fewer pings will do. Changing it to false calls
        /// <see cref="Wake"/>. In Unity, it follows the application's focus. It may be set from any thread.
        /// </summary>
        public bool InBackground
        {
            get => inBackground;
            set
            {
                if (inBackground && !value) Wake();
                inBackground = value;
            }
        }

        /// <summary>The connection, once it has been welcomed.</summary>
        internal Connection Link => Connector.Current?.Welcomed == true ? Connector.Current : null;

        internal bool NeedsConnection => Memberships.Count + Watches.Count + calls.Count > 0;

        /// <summary>Whether a message of any size may be on its way.</summary>
        internal bool AwaitsState => Memberships.Exists(m => m.AwaitsState) || Watches.Exists(w => w.AwaitsPage);

        /// <summary>Whether a state, an ack or a response is outstanding.</summary>
        internal bool AwaitsReply => AwaitsState || calls.Count > 0 || Memberships.Exists(m => m.Inputs.Waits);

        internal long InputLimit { get; private set; } = 16_371;

        /// <summary>The cause to report when a call times out.</summary>
        internal LimpetException Timeout => new LimpetException(Code.Timeout, IsConnected ? "connected, but no response" : lastFailure ?? $"no response from {Connector.Url}");

        /// <summary>
        /// Joins the room with a name, or any room of the kind. The task completes when the first shared state has
        /// arrived, or fails with a <see cref="LimpetException"/>.
        /// </summary>
        public Task<Room<T>> Join<T>(Kind<T> kind, string name = "", JoinOptions options = null) where T : StateObject =>
            Enter(kind, name, options, null);

        /// <summary>Joins a room without generated types.</summary>
        public Task<Room<StateObject>> Join(string kind, string name = "", JoinOptions options = null) =>
            Join(new Kind<StateObject>(kind, new GameTypes()), name, options);

        /// <summary>Creates a room with settings, which the game checks, and joins it. Without a name, the cluster picks one.</summary>
        /// <param name="settings">Up to 64 KiB, encoded like an input.</param>
        public Task<Room<T>> Create<T>(Kind<T> kind, object settings, string name = "", JoinOptions options = null) where T : StateObject
        {
            byte[] bytes = Json.Payload(settings);
            if (bytes.Length <= MaxSettings) return Enter(kind, name, options, bytes);
            return Task.FromException<Room<T>>(new LimpetException(Code.TooBig, $"settings of {bytes.Length} bytes: want at most {MaxSettings}"));
        }

        /// <summary>Creates a room without generated types.</summary>
        public Task<Room<StateObject>> Create(string kind, object settings, string name = "", JoinOptions options = null) =>
            Create(new Kind<StateObject>(kind, new GameTypes()), settings, name, options);

        /// <summary>Lists up to <paramref name="most"/> open rooms of a kind by name, starting after a name.</summary>
        public Task<RoomPage> List(string kind, Filter filter = null, int most = 50, string after = "")
        {
            var result = new TaskCompletionSource<RoomPage>();
            Start(new RoomWatch(this, false, kind, filter, most, after, result.SetResult, result.SetException));
            return result.Task;
        }

        /// <summary>Like <see cref="List"/>, but calls show again after each change, until the result is disposed or fails.</summary>
        public IDisposable Watch(string kind, Action<RoomPage> show, Action<LimpetException> failed, Filter filter = null, int most = 50, string after = "") =>
            Start(new RoomWatch(this, true, kind, filter, most, after, show, failed));

        /// <summary>
        /// Requests one of the game's HTTP routes as this player, once the client is connected. The task fails only if no
        /// response arrives within 30 seconds: check <see cref="Message.Status"/>. Redirects are not followed.
        /// If the network changes meanwhile, GET and HEAD are sent again.
        /// </summary>
        /// <param name="body">It is encoded like an input.</param>
        public Task<Message> Fetch(string path, string method = "GET", object body = null) =>
            Call(method, path, body, isRepeatable: method is "GET" or "HEAD", identity.FreshToken(), response => response);

        /// <summary>Returns a short-lived code with which another device becomes this guest.</summary>
        public Task<(string Code, double ExpiresInMs)> CreateGuestCode() => // a second request would end the code of the first
            CallAsGuest("/limpet/guest/code", null, isRepeatable: false, json => (Json.ToText(Json.Field(json, "code")), 1_000 * Json.ToDouble(Json.Field(json, "seconds"))));

        /// <summary>
        /// Becomes the guest who has created a code. That ends all memberships, and <see cref="User"/> is empty until the
        /// client has reconnected. If SaveGuest throws, so does the task, and the new guest lasts only as long as this client.
        /// </summary>
        public Task RedeemGuestCode(string code) => CallAsGuest("/limpet/guest/redeem", code, isRepeatable: true, json =>
        {
            Become(GuestIn(json));
            return true;
        });

        /// <summary>
        /// Signs the guest in through a route of the game that calls accounts.SignIn. The result is false, and nothing
        /// changes, if the login has another user and <paramref name="switchUser"/> is false. Otherwise, unless the player
        /// was signed in as that user already, the client continues as after <see cref="RedeemGuestCode"/>.
        /// </summary>
        public Task<bool> SignInWith(string path, string proof, bool switchUser = false)
        {
            if (switchUser) path += path.Contains("?") ? "&switch" : "?switch";
            return CallAsGuest(path, proof, isRepeatable: true, json =>
            {
                if (GuestIn(json) != "") Become(GuestIn(json));
                return Json.Field(json, "switch") == null;
            });
        }

        /// <summary>
        /// Ends this device's session, or all of the player's, and continues as the player whom a switch has set aside, or
        /// as a new guest. A guest is gone for good, unless she trades places with one who is set aside.
        /// </summary>
        public Task SignOut(bool everywhere = false) => SignInWith(everywhere ? "/auth/sign-out?everywhere" : "/auth/sign-out?end-guest", null);

        /// <summary>Removes the player's login at a provider, so that another player can take it. She stays on her devices.</summary>
        public Task RemoveLogin(string provider) => SignInWith("/auth/remove-login?provider=" + Uri.EscapeDataString(provider), null);

        /// <summary>Gives the player's login at a provider to the player who was set aside last, and continues as her. A refusal changes nothing.</summary>
        public Task MoveLogin(string provider) => SignInWith("/auth/move-login?provider=" + Uri.EscapeDataString(provider), null);

        /// <summary>Whether SaveGuest has stored this client's guest. If not, the guest ends with the client.</summary>
        public bool GuestStored => identity.IsStored;

        static string GuestIn(object json) =>
            Json.Field(json, "guest") as string ?? throw new LimpetException(Code.Unavailable, "the response has no guest token");

        void Become(string guest)
        {
            var why = new LimpetException(Code.Left, "the player has become another guest");
            foreach (Membership m in Memberships) m.End(why);
            Reconnect(why.Text);
            User = "";
            identity.Replace(guest);
        }

        /// <summary>Handles what has arrived and what is due. What an event's handler throws is rethrown at the end.</summary>
        public void Poll()
        {
            if (polling) return;
            polling = true;
            try
            {
                loop.Advance();
                double running = loop.Running;
                Connector.Poll();
                for (int i = 0; i < Memberships.Count; i++) Memberships[i].Tick(running);
                SendRequests();
                for (int i = 0; i < Watches.Count; i++) Watches[i].Tick(running);
                foreach (HttpCall call in calls) call.Tick(running, identity.Guest);
                calls.RemoveAll(call => call.Ended);
                Memberships.RemoveAll(m => m.Ended != null);
                Watches.RemoveAll(w => w.Ended);
                Flush();
                Events.Run();
            }
            finally { polling = false; }
            Events.Rethrow();
        }

        /// <summary>
        /// Tells the client that the device has woken or changed its network. The next poll checks the connection, or
        /// connects without further delay. It may be called from any thread.
        /// </summary>
        public void Wake() => Connector.Wake();

        /// <summary>Breaks the connection as a network failure would, for tests and demos.</summary>
        public void Drop() => Reconnect("dropped on purpose");

        /// <summary>Closes the client, and raises its last events. Members keep their seats for the grace period unless they have left.</summary>
        public void Dispose()
        {
            // A game that quits may exit right after this call, while its leave still waits behind an earlier write.
            if (Memberships.Exists(m => m.IsLeaving)) (Link?.Socket as NetSocket)?.AwaitWrites();
            Close(new LimpetException(Code.Left, "the client was closed"));
            Poll();
        }

        internal long NextRef() => lastRef = lastRef % uint.MaxValue + 1;

        internal void Reconnect(string why) => Connector.Reconnect(why);

        internal void ReportFull(string text) => Events.Post(() => Full?.Invoke(text));

        /// <summary>Sends the rooms' inputs in turn, as far as the rate limit allows.</summary>
        internal void Flush()
        {
            for (int idle = 0; idle < Memberships.Count && Link?.Ready == true;)
            {
                byte[] frame = Memberships[turn = (turn + 1) % Memberships.Count].NextInput();
                idle = frame == null ? idle + 1 : 0;
                if (frame != null) Link.Send(frame);
            }
        }

        static string SocketUrl(string url)
        {
            if (!Uri.TryCreate(url, UriKind.Absolute, out Uri u) || !(u.Scheme is "ws" or "wss" or "http" or "https"))
                throw new ArgumentException($"{url}: want ws://HOST:PORT or wss://HOST:PORT");
            return u.Scheme.Replace("http", "ws") + "://" + u.Authority + (u.Scheme[0] == 'h' ? u.AbsolutePath : u.PathAndQuery);
        }

        Task<Room<T>> Enter<T>(Kind<T> kind, string name, JoinOptions options, byte[] settings) where T : StateObject
        {
            if (closed != null) return Task.FromException<Room<T>>(closed);
            var room = new Room<T>(this, kind, name ?? "", options ?? new JoinOptions(), settings);
            Memberships.Add(room.Membership);
            return room.Joining.Task;
        }

        Task<T> CallAsGuest<T>(string path, string body, bool isRepeatable, Func<object, T> read)
        {
            if (Options.LoadGuest == null) throw new InvalidOperationException("guest codes and accounts need the options LoadGuest and SaveGuest");
            return Call("POST", path, body, isRepeatable, Task.FromResult(""), response => read(HttpCall.JsonOf(response)));
        }

        Task<T> Call<T>(string method, string path, object body, bool isRepeatable, Task<string> token, Func<Message, T> read)
        {
            if (closed != null) return Task.FromException<T>(closed);
            var result = new TaskCompletionSource<T>();
            calls.Add(new HttpCall(this, method, path, body, isRepeatable, token, (response, error) =>
            {
                try { result.SetResult(error == null ? read(response) : throw error); }
                catch (Exception e) when (!result.Task.IsCompleted) { result.SetException(e); }
            }));
            return result.Task;
        }

        RoomWatch Start(RoomWatch watch)
        {
            if (closed != null) watch.Fail(closed);
            else Watches.Add(watch);
            return watch;
        }

        // Resumes go first, so that no join reclaims their seats.
        void SendRequests()
        {
            foreach (Membership m in Memberships)
                if (m.HasSeat) m.Request();
            foreach (Membership m in Memberships)
                if (!m.HasSeat) m.Request();
        }

        internal void Handle(in Frame f)
        {
            if (f.Ref != 0 || f.Handle != 0)
            {
                foreach (RoomWatch w in Watches)
                    if (f.Ref != 0 && w.Ref == f.Ref) w.Receive(f);
                Find(f.Ref, f.Ref == 0 || f.Type == FrameType.Led ? f.Handle : 0)?.Receive(f);
            }
            else if (f.Type == FrameType.Welcome) Welcome(f);
            else if (f.Type == FrameType.GoAway) Connector.GoAway(f.Ms, f.SpreadMs);
            else if (f.Type == FrameType.Error && f.Code == Code.RateLimited && IsConnected) Link.Rest();
            else if (f.Type == FrameType.Error) Connector.Current.LastError = f.Error;
            else if (f.Type == FrameType.Notice) Announce(f.Text);
            else if (f.Type == FrameType.Update) AnnounceUpdate(f.Current);
        }

        Membership Find(long reference, long handle)
        {
            foreach (Membership m in Memberships)
                if (reference != 0 && m.Ref == reference || handle != 0 && m.Handle == handle) return m;
            return null;
        }

        void Announce(string text)
        {
            Events.Post(() => Notice?.Invoke(text));
            foreach (Membership m in Memberships)
                if (m.Handle != 0) m.Room.OnNotice(text);
        }

        void AnnounceUpdate(string version)
        {
            if (version != "" && version != update) Events.Post(() => UpdateAvailable?.Invoke(version));
            update = version;
        }

        void Welcome(in Frame f)
        {
            if (f.Minor < Identity.MinMinor)
            {
                Close(new LimpetException(Code.BadVersion, $"the gateway at {Connector.Url} is too old for this client: upgrade it"));
                return;
            }
            (User, InputLimit) = (f.User, f.InputLimit);
            Connector.Welcomed();
            identity.Welcomed(f.Guest, Events);
            Events.Post(() => Connected?.Invoke());
        }

        internal void OnDoubtChanged()
        {
            foreach (Membership m in Memberships) m.Room.UpdateStatus();
        }

        internal void OnDisconnected(LimpetException why)
        {
            lastFailure = why.Message;
            Events.Post(() => Disconnected?.Invoke(why));
            foreach (Membership m in Memberships) m.Drop(why);
            foreach (RoomWatch w in Watches) w.Ref = 0;
        }

        internal void Close(LimpetException why)
        {
            if (closed != null) return;
            closed = why;
            Connector.Close();
            foreach (Membership m in Memberships) m.End(why);
            foreach (RoomWatch w in Watches) w.Fail(why);
            foreach (HttpCall call in calls) call.End(null, why);
            Events.Post(() => Closed?.Invoke(why));
        }
    }
}
