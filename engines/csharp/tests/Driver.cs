using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Limpet;
using Fields = System.Collections.Generic.Dictionary<string, object>;

/// <summary>Drives the client for the conformance suite, as test/conformance/README.md describes.</summary>
sealed class Driver
{
    readonly List<Fields> outputs = new List<Fields>();
    readonly Dictionary<string, Room> rooms = new Dictionary<string, Room>();
    readonly Dictionary<string, string> saved = new Dictionary<string, string>();
    readonly List<object> added = new List<object>(), shown = new List<object>();
    readonly List<FakeSocket> attempts = new List<FakeSocket>();
    LimpetClient client;
    FakeSocket newest, socket; // the second is the one that was opened last
    IDisposable watch;
    GameTypes types;
    double now;

    sealed class Typed : StateObject
    {
        public Typed(params (string, Shape)[] fields) : base(new Layout(fields)) { }
    }

    sealed class Types : GameTypes
    {
        public override StateObject NewState(string kind) => new Typed(
            ("turn", Shape.Long), ("hand", Shape.List(Shape.Text)), ("seats", Shape.Map(Shape.Long, Shape.Object(() => new Typed(("cards", Shape.Long))))));
    }

    public void Run()
    {
        using var output = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
        using var input = new StreamReader(Console.OpenStandardInput());
        while (input.ReadLine() is string line)
        {
            Execute((Fields)Json.Parse(line));
            client.Poll();
            output.WriteLine(Json.Write(outputs));
            outputs.Clear();
        }
    }

    void Report(params (string Name, object Value)[] fields) => outputs.Add(fields.ToDictionary(f => f.Name, f => f.Value));

    async void Settle(object id, Func<Task<(string, object)[]>> call)
    {
        try { Report((await call()).Append(("result", id)).ToArray()); }
        catch (LimpetException e) { Report(("result", id), ("code", (int)e.Code)); }
    }

    void Execute(Fields c)
    {
        string Text(string name) => Json.ToText(Json.Field(c, name));
        long Number(string name) => Json.ToLong(Json.Field(c, name));
        Room room = rooms.GetValueOrDefault(Text("room"));
        Filter filter = c.GetValueOrDefault("filter") is Fields f ? new Filter
        {
            Pool = (string)Json.Field(f, "pool"),
            Seats = (int)Math.Max(1, Json.ToLong(Json.Field(f, "seats"))),
            Labels = f.ContainsKey("labels") ? Json.ToDictionary(f["labels"], Json.ToText) : null,
        } : null;
        switch (Text("do"))
        {
            case "start": Start(c); break;
            case "open":
                socket = Json.Field(c, "oldest") is true ? attempts.Find(s => !s.Opened) : newest;
                socket.Opened = true;
                break;
            case "fail": newest.Ended = new LimpetException(Code.ConnectionLost, ""); break;
            case "wake": client.Wake(); break;
            case "now": Report(("returned", true), ("seconds", Math.Round(room.Now / 1_000))); break;
            case "receive": socket.Inbox.Enqueue(FakeSocket.Unhex(Text("hex"))); break;
            case "close": socket.Ended = new LimpetException((Code)Number("code"), ""); break;
            case "wait" or "stall": now += Number("ms"); break;
            case "join":
                Settle(c["id"], async () =>
                {
                    var options = new JoinOptions { Mode = Enum.Parse<JoinMode>(Text("mode"), true), Data = Text("data"), Filter = filter };
                    if (c.ContainsKey("reclaim")) options.Reclaim = false;
                    var kind = new Kind<StateObject>(Text("kind"), types);
                    room = await (c.ContainsKey("settings") ? client.Create(kind, Text("settings"), Text("name"), new JoinOptions { Data = Text("data") })
                        : client.Join(kind, Text("name"), options));
                    Listen(room, Text("room"));
                    return new (string, object)[] { ("id", room.Id), ("member", room.Member) };
                });
                break;
            case "send":
                try { Report(("returned", true), ("n", room.Send(Text("data"), (string)Json.Field(c, "latest"), Number("view")))); }
                catch (LimpetException e) { Report(("returned", true), ("code", (int)e.Code)); }
                break;
            case "request": Settle(c["id"], async () => new (string, object)[] { ("data", (await room.Request(Text("data"), Number("view"))).Text) }); break;
            case "stepAway": Settle(c["id"], async () => { await room.StepAway(); return new (string, object)[0]; }); break;
            case "leave": Settle(c["id"], async () => { await room.Leave(); return new (string, object)[0]; }); break;
            case "list":
                Settle(c["id"], async () =>
                {
                    RoomPage page = await client.List(Text("kind"), filter, (int)Number("most"), Text("after"));
                    return new (string, object)[] { ("rooms", Members(page)), ("next", page.Next) };
                });
                break;
            case "watch":
                watch = client.Watch(Text("kind"), page => Report(("event", "page"), ("rooms", Members(page))),
                    e => Report(("result", c["id"]), ("code", (int)e.Code)), filter, (int)Number("most"), Text("after"));
                break;
            case "each":
                var log = (StateList<object>)room.State["log"];
                shown.Clear();
                log.Added += (_, row) => added.Add(row);
                log.Track(row =>
                {
                    shown.Add(row);
                    return () => shown.Remove(row);
                });
                break;
            case "rows":
                Report(("returned", true), ("added", string.Concat(added.Select(TextOf))), ("shown", string.Concat(shown.Select(TextOf).OrderBy(text => text))));
                added.Clear();
                break;
            case "unwatch": watch.Dispose(); break;
            case "look": Report(("returned", true), ("user", client.User), ("state", StateName), ("id", room?.Id)); break;
        }
    }

    void Start(Fields c)
    {
        client?.Dispose();
        outputs.Clear();
        rooms.Clear();
        if (!c.ContainsKey("again")) saved.Clear();
        var options = new ClientOptions { Token = (string)Json.Field(c, "token"), Version = Json.ToText(Json.Field(c, "version")), Clock = () => now };
        types = c.ContainsKey("types") ? new Types() : new GameTypes();
        if (c.ContainsKey("maxInputs")) options.MaxInputs = (int)Json.ToLong(c["maxInputs"]);
        if (c.ContainsKey("guest")) (options.LoadGuest, options.SaveGuest) = (key => saved.GetValueOrDefault(key), (key, value) => saved[key] = value);
        options.OpenSocket = _ =>
        {
            Report(("socket", "connect"));
            var created = new FakeSocket { OnSend = b => Report(("sent", FakeSocket.Hex(b))) };
            created.OnDispose = () =>
            {
                attempts.Remove(created);
                if (created.Opened) Report(("socket", "disconnect"));
                else if (created.Ended == null) Report(("socket", "cancel"));
            };
            attempts.Add(created);
            return newest = created;
        };
        client = new LimpetClient("ws://gateway", options);
        client.Closed += e => Report(("result", "start"), ("code", (int)e.Code));
        client.UpdateAvailable += version => Report(("event", "update"), ("version", version));
        client.Full += _ => Report(("event", "full"));
    }

    void Listen(Room room, string label)
    {
        void Tell(string name, params (string, object)[] fields) => Report(fields.Append(("event", name)).Append(("room", label)).ToArray());
        rooms[label] = room;
        room.Message += m => Tell(new[] { "message", "latest", "ephemeral" }[(int)m.Delivery], ("data", m.Text), ("key", m.Key));
        room.Changed += () => Tell("state", ("value", types is Types ? null : Exact(room.State)));
        room.Mismatch += fields => Tell("mismatch", ("fields", fields));
        room.Gap += (from, to) => Tell("gap", ("from", from), ("to", to));
        room.Rewound += (from, to) => Tell("rewound", ("from", from), ("to", to));
        room.Skipped += (from, to) => Tell("skipped", ("from", from), ("to", to));
        room.StatusChanged += status => Tell("status", ("status", status.ToString().ToLowerInvariant()));
        room.Dropped += _ => Tell("dropped");
        room.Throttled += () => Tell("throttled");
        room.Resumed += () => Tell("resumed");
        room.Transferred += _ => Tell("transferred", ("to", room.Id));
        room.Waiting += (code, _) => Tell("waiting", ("code", (int)code));
        room.Acked += () => Tell("ack", ("applied", room.Applied), ("durable", room.Durable));
        room.StoreChanged += () => Tell("store", ("running", room.StoreRunning));
        room.Notice += text => Tell("notice", ("text", text));
        room.Error += e => Tell("error", ("code", (int)e.Code));
        room.InputFailed += (n, e) => Tell("failed", ("n", n), ("code", (int)e.Code), ("text", e.Text));
        room.Left += e => Tell("left", ("code", (int)e.Code), ("text", e.Text));
    }

    string StateName => client.ConnectionState.ToString().Replace("InDoubt", "in doubt").ToLowerInvariant();

    static object TextOf(object row) => row is StateObject o ? o["text"] : row;

    static object Members(RoomPage page) => page.Rooms.ToDictionary(r => r.Id, r => r.Members);

    static object Exact(object x) => x switch
    {
        byte[] bytes => new Fields { ["bytes"] = FakeSocket.Hex(bytes) },
        double d when !double.IsFinite(d) => new Fields { ["number"] = double.IsNaN(d) ? "NaN" : "Infinity" },
        StateObject o => o.FieldNames.ToDictionary(name => name, name => Exact(o[name])),
        StateMap<object, object> map => map.ToDictionary(row => row.Key, row => Exact(row.Value)),
        StateList<object> list => list.Select(Exact).ToList(),
        _ => x,
    };
}
