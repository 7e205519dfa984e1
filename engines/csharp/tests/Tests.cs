using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Limpet;
using LimpetKinds;

/// <summary>Tests what the conformance suite cannot: generated types, events of rows, smoothing, and pauses.</summary>
sealed class Tests
{
    static readonly object States = Json.Parse(File.ReadAllText("engines/testdata/board.json"));

    readonly List<string> log = new List<string>();
    readonly List<byte[]> sent = new List<byte[]>();
    readonly ClientOptions options = new ClientOptions();
    LimpetClient client;
    FakeSocket socket;
    double now;
    long version = 1_000_000;
    const string WelcomeFrame = "81 05 00002710 00003ff3 0167 00000000 00000000 00 00 05";

    static int Main(string[] args)
    {
        if (args.Length > 0)
        {
            if (args[0] == "driver") new Driver().Run();
            else Sockets.Run(args[1], args[2]);
            return 0;
        }
        int failures = 0;
        foreach (var test in typeof(Tests).GetMethods().Where(m => m.DeclaringType == typeof(Tests)))
        {
            try { test.Invoke(new Tests(), null); }
            catch (Exception e)
            {
                Console.WriteLine($"FAIL {test.Name}: {e.InnerException}");
                failures++;
            }
        }
        Console.WriteLine(failures == 0 ? "ok" : "FAIL");
        return failures;
    }

    public void RowsReportEachChangeOnce()
    {
        Room<Board> room = Join();
        Board b = room.Shared;
        Node a = b.Queue[0];
        b.Players.Added += (id, p) => log.Add($"+{id}");
        b.Players.Changed += (id, p) => log.Add($"~{id}:{p.X}");
        b.Players.Removed += (id, p) => log.Add($"-{id}:{b.Queue[0].Id}");
        b.Grid[0].Removed += (i, n) => log.Add($"-[{i}]{n}");
        State("move");
        State("churn");
        Equal(log, new[] { "+1", "~1:10", "+2", "-1:b", "-[0]1", "-[1]2", "-[2]3" });
        Check(b.Queue[1] == a, "a row that moves keeps its identity");
    }

    public void AResumeKeepsObjectsAndReportsOnlyDifferences()
    {
        Room<Board> room = Join();
        var (players, p, a) = (room.Shared.Players, room.Shared.Players[1], room.Shared.Queue[0]);
        players.Changed += (id, _) => log.Add($"~{id}");
        players.Removed += (id, _) => log.Add($"-{id}");
        room.Shared.Queue.Changed += (i, _) => log.Add($"~[{i}]");
        State("move");
        State("first");
        State("first");
        Equal(log, new[] { "~1", "~1" });
        Check(room.Shared.Players == players && players[1] == p && room.Shared.Queue[0] == a, "identity");
    }

    public void ACellThatChangesIsNewOnlyWithoutAHandlerOfChanged()
    {
        StateList<long> cells = Join().Shared.Grid[0];
        cells.Added += (i, n) => log.Add($"+[{i}]{n}");
        cells.Removed += (i, n) => log.Add($"-[{i}]{n}");
        log.Clear();
        State("cell");
        cells.Changed += (i, n) => log.Add($"~[{i}]{n}");
        State("first");
        State("scroll");
        Equal(log, new[] { "-[1]2", "+[1]7", "~[1]2", "-[0]1", "+[2]4", "~[0]2", "~[1]3" });
    }

    public void ObjectsByIndexAndByRowBothFollowAList()
    {
        var (root, changes, random) = (new StateObject(), new StateChanges(), new Random(1));
        var decoder = new StateDecoder(root, changes);
        var hand = new List<char>();
        void Deal()
        {
            byte[] state = FakeSocket.Unhex($"01 0801 04{Text("hand")} 00 0905 {hand.Count:x2}" + string.Concat(hand.Select(card => $"01{(int)card:x2}")));
            decoder.Apply(state, state.Length);
            log.Clear();
            changes.Raise(null);
        }
        Deal();
        var cards = (StateList<object>)root["hand"];
        var (byIndex, inOrder) = (new SortedDictionary<int, object>(), new List<object>());
        cards.Added += (i, card) => { byIndex.Add(i, card); inOrder.Insert(i, card); log.Add($"+{card}"); };
        cards.Changed += (i, card) => { Check(byIndex.ContainsKey(i), "changed index"); byIndex[i] = inOrder[i] = card; };
        cards.Removed += (i, card) => { Check(byIndex.Remove(i), "removed index"); inOrder.RemoveAt(Math.Min(i, inOrder.Count - 1)); log.Add($"-{card}"); };
        foreach (var (next, events) in new[] { ("abcd", "+a+b+c+d"), ("acd", "-b"), ("cde", "-a+e"), ("fgcde", "+f+g"), ("hfgcd", "-e+h") })
        {
            hand = next.ToList();
            Deal();
            Equal(string.Concat(log), events);
        }
        for (int i = 0; i < 2_000; i++)
        {
            hand = Enumerable.Range(0, random.Next(7)).Select(_ => (char)('a' + random.Next(3))).ToList();
            Deal();
            Equal(byIndex.Keys, Enumerable.Range(0, hand.Count));
            Equal(new[] { string.Concat(byIndex.Values), string.Concat(inOrder) }, new[] { string.Concat(hand), string.Concat(hand) });
        }
    }

    public void AMoveHasTheEventsOfAScroll()
    {
        foreach (bool watched in new[] { false, true })
        {
            var (root, changes) = (new StateObject(), new StateChanges());
            var decoder = new StateDecoder(root, changes);
            void Take(string hex)
            {
                byte[] state = FakeSocket.Unhex(hex);
                decoder.Apply(state, state.Length);
                log.Clear();
                changes.Raise(null);
            }
            Take($"01 0801 04{Text("hand")} 00 0905 04 0161 0162 0162 0163");
            var cards = (StateList<object>)root["hand"];
            if (watched) cards.Added += (i, card) => log.Add($"+[{i}]{card}");
            else cards.Changed += (i, card) => log.Add($"~[{i}]{card}");
            Take("00 01 00 01 03 01 00 11 0164 00");
            Equal(log, watched ? new[] { "+[3]d" } : new[] { "~[0]b", "~[2]c", "~[3]d" });
        }
    }

    public void ADisposedTrackerCleansUp()
    {
        IDisposable tracker = Join().Shared.Grid[0].Track(n => () => log.Add($"-{n}"));
        State("scroll");
        Equal(log, new[] { "-1" });
        tracker.Dispose();
        State("first");
        Equal(log.OrderBy(line => line), new[] { "-1", "-2", "-3", "-4" });
    }

    public void ValuesKeepTheirMeaningInGo()
    {
        const string claim = "{\"type\":\"Claim\",\"ID\":18446744073709551615,\"Seeds\":{\"a\":[76561198000000001,9223372036854775808]},\"Debt\":-9007199254740993,\"Gold\":0,\"Any\":\"\\\" 76561198000000001\"}";
        Equal(Json.Write(new Claim(Json.Parse(claim))), claim); // without the unset time
        Equal(Json.ToDouble(Json.Parse("10000000000000000000")), 1e19);
        Equal(new[] { Constants.Board.Whole / 20, Constants.Board.Pace.Run[0] / 2, Constants.Board.Size / 7 }, new[] { 12.5, 1.5, 85 });
        float step = Constants.Board.Whole * 0.5f; // as in Unity's vectors
        Equal(step, 125);
        Equal(new object[] { Constants.Board.Exact - (1L << 60), Constants.Board.Masks[2] >> 63 }, new[] { 1, 1 });
        Equal(new[] { new Board().Board_.Item, Constants.Board.Items.Oar.Item }, new[] { "", "wood" });
        Equal(Join().Shared.Queue.ToString(), "[{id: \"a\", count: 1}, {id: \"b\", count: 2}]");
    }

    public void TypesMayDifferFromTheRooms()
    {
        Room<Board> room = Join();
        Board b = room.Shared;
        Equal(new object[] { b.Players[1]["mana"], b.Players[1].MaxHp, b.Boss, b.Limit, b.Hand.Count, b.Board_.Class }, new object[] { 7, 0, null, null, 0, "" });
        b.Players.Removed += (id, _) => log.Add($"-{id}");
        State("omitted");
        Equal(new[] { b.Players.Count, b.Queue.Count, b.Grid.Count }, new[] { 0, 0, 0 });
        State("first");
        State("churn");
        Equal(log, new[] { "-1", "-1" });
    }

    public void GeneratedTypesGiveTheVersionAndFindMismatches()
    {
        Room<Board> room = Join();
        Check(Encoding.UTF8.GetString(sent[0]).Contains(" game-version/1.4.0"), "the version in hello");
        Equal(room.MismatchedFields, new[] { "blob", "board", "boss", "ends", "hand", "limit", "players.maxHp", "ranks" });
        room.Error += e => log.Add(e.Code.ToString());
        State("omitted");
        State("first");
        Check(log.Contains("OldClient"), "a game without a handler gets an error");
    }

    public void WritesOfTheGameDoNotCorruptDeltas()
    {
        Room<Board> room = Join();
        room.Shared.Players[1].X = 99;
        State("move");
        Equal(room.Shared.Players[1].X, 10);
    }

    public void DamagedStatesOnlyCauseAReconnect()
    {
        var random = new Random(1);
        for (int i = 0; i < 3_000; i++)
        {
            var decoder = new StateDecoder(i % 2 == 0 ? new Board() : new StateObject(), new StateChanges());
            (decoder.Root as Board)?.Grid.Track(_ => null);
            foreach (string name in new[] { "first", "move", "scroll", "cell", "churn", "first", "omitted", "first" })
            {
                byte[] state = FakeSocket.Unhex(Hex(name));
                if (random.Next(2) == 0) state[random.Next(state.Length)] = (byte)random.Next(i % 3 == 0 ? 256 : 12);
                try { decoder.Apply(state, state.Length); }
                catch (InvalidDataException) { }
            }
        }
    }

    public void GeneratedClassesEncodeAndDecodeInAnyCulture()
    {
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        (culture.NumberFormat.NumberDecimalSeparator, culture.NumberFormat.NegativeSign) = (",", "−");
        CultureInfo.CurrentCulture = culture;
        Room<Board> room = Join();
        room.Send(new Move { Dx = -1.5, Steps = -2 });
        Equal(Payload(13), "{\"type\":\"Move\",\"dx\":-1.5,\"steps\":-2}");
        var order = new Order { Items = { new Item { Item_ = "é\"\u0001" } }, Next = new Order { Tip = 0 }, In = { new List<bool?> { null, true } } };
        Task<List<Item>> items = room.Request(order);
        Equal(Payload(21), "{\"type\":\"Order\",\"items\":[{\"Item\":\"é\\\"\\u0001\",\"JSON\":false}],\"table\":{}," +
            "\"next\":{\"type\":\"Order\",\"items\":[],\"table\":{},\"tip\":0,\"extra\":null,\"in\":[]},\"extra\":null,\"in\":[[null,true]]}");
        Equal(Json.Write(new Order(Json.Parse(Payload(21)))), Payload(21));
        Receive($"95 00000007 {2:x16} 0000" + Text("[{\"Item\": \"\\ud83d\\ude00\\n\", \"JSON\": true, \"new\": 1e3}]"));
        Equal(items.Result[0].Item_, "😀\n");
        room.Message += m => log.Add(m.Value is LimpetKinds.Message typed ? typed.Text : Json.Write(m.Value));
        Receive($"83 00000007 {1:x16}" + Text("{\"type\":\"Message\",\"Text\":\"hi\"}"), $"83 00000007 {2:x16}" + Text("[-0.25]"));
        Equal(log, new[] { "hi", "[-0.25]" });
        Equal(new object[] { Constants.Board.Size, Constants.Board.Round, Constants.Board.Steps[1], Constants.Board.Items.Oar.Item_ }, new object[] { 600, 60_000, 2.5, "wood" });
        Equal(new Say().Text, "");
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        foreach (string bad in new[] { "", "{", "[1,]", "[1 2]", "{\"a\"}", "\"\\x\"", "1 1", new string('[', 999) }) Throws<FormatException>(() => Json.Parse(bad));
        foreach (object bad in new object[] { double.NaN, new { X = 1 } }) Throws<ArgumentException>(() => room.Send(bad));
    }

    public void SmoothInterpolatesBehindTheRoom()
    {
        Room<Board> room = Join();
        Player p = room.Shared.Players[1];
        var angles = new SmoothOptions { Angles = new Dictionary<string, double> { ["heading"] = 360 } };
        Equal(room.Smooth(p, angles).X, 0);
        State("move");
        Equal(room.Smooth(p, angles).X, 0);
        now += 75;
        Player view = room.Smooth(p, angles);
        Equal(new[] { view.X, view.Heading, view.Aim[0], p.X, p.Aim[0] }.Select(x => Math.Round(x)), new[] { 5, 360, 5, 10, 10 });
        Equal(version - room.ViewTime, 25);
        Equal(room.Smooth(p, new SmoothOptions { Teleport = 9 }).Aim[0], 10);
        now += 500;
        Equal(room.Smooth(p).X, 10);
    }

    public void PredictionReplaysWhatTheStateLacks()
    {
        Room<Board> room = Join();
        Player p = room.Shared.Players[1];
        IDisposable prediction = room.Predict(() => room.Shared.Players.Get(1), (Player copy, Move move) => copy.X += move.Dx);
        double Settled()
        {
            now += 200;
            return room.Smooth(p).X;
        }
        room.Send(new Move { Dx = 5 });
        room.Send("no move");
        room.Send(new Move { Dx = 1 });
        Equal(new[] { Settled(), p.X }, new[] { 6, 0 });
        State("applied"); // the room has moved by 3 instead of 5
        Equal(new[] { room.Smooth(p).X, Settled() }, new[] { 6, 4 });
        State("first"); // a rewind
        Equal(Settled(), 6);
        prediction.Dispose();
        Equal(Settled(), 0);
    }

    public void MessagesWaitForAHandler()
    {
        Room room = Join();
        Receive($"83 00000007 {1:x16}" + Text("a"), "85 00000007" + Text("lost"));
        room.Message += m => log.Add(m.Text);
        Receive($"83 00000007 {2:x16}" + Text("b"));
        Equal(log, new[] { "a", "b" });
    }

    public void TooManyUnheardMessagesAreFetchedAgain()
    {
        Room room = Join();
        for (int i = 1; i <= 1025; i++) Receive($"83 00000007 {i:x16}");
        room.Message += m => log.Add(m.Text);
        Reconnect();
        Equal(FakeSocket.Hex(sent.Last(f => f[0] == 3).Skip(5)), $"000174{0:x32}0000");
        Equal(log, new string[0]);
    }

    public void AHandlerThatThrowsCostsNoOtherEvent()
    {
        Room<Board> room = Join();
        room.Shared.Players.Changed += (_, __) => throw new InvalidOperationException();
        room.Changed += () => log.Add("changed");
        Throws<InvalidOperationException>(() => State("move"));
        State("churn");
        Equal(log, new[] { "changed", "changed" });
    }

    public void ARemovedHandlerIsNotCalledAgain()
    {
        Room<Board> room = Join();
        StateList<long> cells = room.Shared.Grid[0];
        void Once(int i, long _)
        {
            log.Add($"once {i}");
            cells.Removed -= Once;
        }
        cells.Removed += Once;
        cells.Removed += (i, _) => log.Add($"always {i}");
        State("churn");
        Equal(log, new[] { "once 0", "always 0", "always 1", "always 2" });
    }

    public void APausedGameKeepsALiveConnectionAndReplacesADeadOne()
    {
        Room room = Join();
        room.Dropped += _ => log.Add("dropped");
        FakeSocket first = socket;
        Pass(3_600_000, 3_600_000);
        Pass(1_000);
        socket = first; // the client has made another attempt meanwhile
        Receive("ff");
        Pass(10_000);
        Equal(log, new string[0]);
        Pass(3_600_000, 3_600_000);
        Pass(3_200);
        Equal(log, new[] { "dropped" });
    }

    public void LongFramesRaiseNoDoubt()
    {
        Room room = JoinAndWatch();
        FakeSocket first = socket;
        foreach (double ms in new[] { 300, 900, 2_000, 8_000, 60_000 })
        {
            room.Send("a");
            Pass(550); // a ping is on its way
            Pass(2 * ms, ms);
            Pass(150);
            Pong();
        }
        Check(log.Count == 0 && socket == first, "no doubt");
        room.Send("a");
        Pass(1_200); // nor have they passed for round trips
        Equal(log, new[] { "Unstable" });
    }

    public void OldMessagesProveNothingAfterASuspension()
    {
        JoinAndWatch();
        Pass(8_000, 8_000);
        Receive("ff");
        Pass(600);
        client.Dispose();
        Equal(log, new[] { "Unstable", "Left" });
    }

    public void TheBackgroundGetsOnlyHeartbeatsAndACheckWhenItEnds()
    {
        JoinAndWatch();
        client.InBackground = true;
        sent.Clear();
        Pass(1_800);
        Equal(sent.Count, 0);
        client.InBackground = false;
        Pass(400);
        Equal(log, new[] { "Unstable" });
    }

    public void WakingRespectsTheGatewaysDelay()
    {
        JoinAndWatch();
        FakeSocket first = socket;
        socket.Ended = new LimpetException(Code.Overload, "");
        Receive($"8e 00000000 00000000 0fa3 {3_000:x8} 0000");
        client.Wake();
        Pass(2_900);
        Check(socket == first, "no attempt");
    }

    public void ANewGuestJoinsBehindHelloAndStaysTheSameUser()
    {
        (options.LoadGuest, options.SaveGuest) = (_ => null, (_, __) => { });
        Start();
        client.Join("board", "a");
        for (int i = 0; i < 2; i++)
        {
            socket.Opened = true;
            client.Poll();
            client.Drop();
            Pass(500);
        }
        Equal(sent.Select(frame => (int)frame[0]), new[] { 1, 2, 1, 2 });
        Check(sent[0].TakeLast(32).All(b => Uri.IsHexDigit((char)b)) && sent[2].SequenceEqual(sent[0]), "the same secret");
    }

    public void ATransferSetsTheClockBack()
    {
        Room room = Join();
        Receive("96 00000000 00000007 05" + Text("board") + "0162 000175");
        Joined();
        version -= 400;
        State("first");
        Equal(room.Now, version);
    }

    public void JoinsAlwaysEnd()
    {
        Start();
        Task<Room<StateObject>> offline = client.Join("board", "a");
        Pass(20_100);
        Check(Failure(offline).Code == Code.Timeout && Failure(offline).Text.Contains("no gateway answers"), "the cause of a timeout");

        Connect();
        Task<Room<StateObject>> kicked = client.Join("board", "a");
        Joined();
        Receive("8d 00000007 012d 0000");
        Equal((int)Failure(kicked).Code, 301);

        var cancel = new CancellationTokenSource();
        Task<Room<StateObject>> canceled = client.Join("board", "a", new JoinOptions { Cancellation = cancel.Token });
        client.Poll();
        cancel.Cancel();
        Joined();
        Check(canceled.IsCanceled && sent.Last()[0] == 6, "a join that succeeds too late is left");

        Task<Room<StateObject>> again = client.Join("board", "a");
        client.Poll();
        Equal(sent.Last()[0], 6);
        Receive("8d 00000007 012c 0000");
        Equal(sent.Last()[0], 2);
        client.Dispose();
        Equal((int)Failure(again).Code, 300);
    }

    public void AJoinWaitsForAnAbandonedOneWithoutAName()
    {
        Connect();
        client.Join("board", "", new JoinOptions { TimeoutMs = 1_000 });
        Pass(1_100);
        client.Join("board", "a");
        client.Poll();
        Joined();
        Equal(sent.Last()[0], 6);
        Receive("8d 00000007 012c 0000");
        Equal(sent.Last()[0], 2);
    }

    public void ATransferMayLeadToAnotherTypeOfState()
    {
        Room<Board> room = Join();
        room.Shared.Players.Removed += (id, _) => log.Add($"-{id}");
        room.Transferred += from => log.Add($"{from} to {room.Id}");
        Receive("96 00000000 00000007 06" + Text("2-chat") + "0161 000175");
        Joined("2-chat");
        State("first");
        Equal(log, new[] { "board/a to 2-chat/a", "-1" });
        Check(room.Shared.Players.Count == 0 && ((StateMap<object, object>)room.State["players"]).ContainsKey(1), "the states");
    }

    public void AnOlderGatewayIsNamed()
    {
        Start();
        Task<Room<StateObject>> join = client.Join("board");
        socket.Opened = true;
        Receive("81 04 00002710 00003ff3 0167 00000000 00000000 00 00");
        Check(Failure(join).Code == Code.BadVersion && Failure(join).Text.Contains("too old"), "the error");
    }

    public void EachConnectionGetsAFreshTokenAndOnlyItsClustersGuest()
    {
        var token = new TaskCompletionSource<string>();
        int reads = 0;
        options.GetToken = () => token.Task;
        options.LoadGuest = key => reads++ == 0 ? throw new IOException("locked") : key == "limpet:guest:gateway:81" ? "secret" : "another";
        options.SaveGuest = (_, __) => { };
        Start();
        client.Disconnected += e => log.Add(e.Text);
        Check(socket == null, "no connection without a token");
        token.SetResult("first");
        client.Poll();
        token = new TaskCompletionSource<string>();
        token.SetResult("second");
        Pass(300);
        socket.Opened = true;
        client.Poll();
        Equal(log, new[] { "locked" });
        Check(Payload(20).StartsWith("second") && Payload(20).EndsWith("secret"), "hello");
    }

    public void FramesMatchVectors()
    {
        var renamed = new Dictionary<string, string> { ["for_ms"] = "ms", ["retry_ms"] = "ms", ["after_ms"] = "ms", ["json"] = "payload", ["body"] = "payload", ["nonce"] = "echo" };
        foreach (object v in (List<object>)Json.Parse(File.ReadAllText("wire/testdata/frames.json")))
        {
            if (Json.Field(v, "from") is "client") continue;
            var frame = new Frame(FakeSocket.Unhex((string)Json.Field(v, "hex")));
            foreach (var (name, want) in (Dictionary<string, object>)Json.Field(v, "value"))
            {
                if (name == "supported") continue; // the client announces the highest version
                string field = name == "next" && want is long ? "n" : renamed.GetValueOrDefault(name, name).Replace("_", "");
                object got = typeof(Frame).GetFields().Single(f => f.Name.ToLowerInvariant() == field).GetValue(frame);
                Equal(got is ArraySegment<byte> bytes ? FakeSocket.Hex(bytes) : got is Enum ? Convert.ToInt64(got) : got is bool yes ? yes ? 1 : 0 : got, want);
            }
        }
    }

    public void TheClientUsesNoReflection()
    {
        foreach (string file in Directory.GetFiles("engines/csharp/Limpet", "*.cs", SearchOption.AllDirectories))
            Check(!System.Text.RegularExpressions.Regex.IsMatch(File.ReadAllText(file), @"Reflection|Activator|GetType\(|typeof\(|\bdynamic\b|[:,] new\(\)"), file);
    }

    public void ChangesOfAThousandRowsAllocateNothing()
    {
        Room<Board> room = Join();
        double sum = 0;
        room.Shared.Players.Changed += (_, p) => sum += p.X;
        State(Hex("form") + string.Concat(Enumerable.Range(64, 1000).Select(id => $"07 {2 * id & 0x7f | 0x80:x2}{2 * id >> 7:x2}" + Hex("row"))) + "00 00000000 00");
        byte[] delta = FakeSocket.Unhex($"93 00000007 00 {version:x16} 00 01 05 03 10 8002" + string.Concat(Enumerable.Repeat("06 10 8002", 999)) + "00");
        var times = new double[10_000];
        int allocating = 0;
        for (int i = 0; i < times.Length; i++)
        {
            socket.Inbox.Enqueue(delta);
            long start = Stopwatch.GetTimestamp(), allocated = GC.GetAllocatedBytesForCurrentThread();
            client.Poll();
            times[i] = (Stopwatch.GetTimestamp() - start) * 1e3 / Stopwatch.Frequency;
            if (GC.GetAllocatedBytesForCurrentThread() != allocated) allocating++;
        }
        Check(allocating < 5, $"{allocating} polls have allocated"); // the first ones grow buffers
        Equal(sum, 1000L * 50_005_000);
        Array.Sort(times);
        Console.WriteLine($"changes of 1,000 rows: {times[times.Length / 2]:f3} ms (median)");
    }

    static string Hex(string state) => Json.Field(States, state) as string ?? state;
    static string Text(string s) => FakeSocket.Hex(Encoding.UTF8.GetBytes(s));
    static LimpetException Failure(Task task) => (LimpetException)task.Exception.InnerException;
    static void Equal(object got, object want) => Check(Json.Write(got) == Json.Write(want), $"got {Json.Write(got)}, want {Json.Write(want)}");

    static void Check(bool ok, string what)
    {
        if (!ok) throw new Exception(what);
    }

    static void Throws<T>(Action action) where T : Exception
    {
        try { action(); }
        catch (T) { return; }
        throw new Exception($"no {typeof(T)}");
    }

    string Payload(int offset) => Encoding.UTF8.GetString(sent.Last().Skip(offset).ToArray());

    void Start()
    {
        (options.Clock, options.OpenSocket) = (() => now, _ => socket = new FakeSocket { OnSend = sent.Add });
        client = new LimpetClient("http://gateway:81/game?x=1", options);
        client.Poll();
    }

    void Connect()
    {
        Start();
        Welcome();
    }

    void Welcome()
    {
        socket.Opened = true;
        client.Poll();
        Receive(WelcomeFrame);
    }

    void Reconnect()
    {
        Pass(300);
        Welcome();
    }

    void Joined(string kind = "board")
    {
        client.Poll();
        string reference = FakeSocket.Hex(sent.Last(f => f[0] == 2 || f[0] == 3).Skip(1).Take(4));
        Receive($"82 {reference} 00000007 {kind.Length:x2}{Text(kind)} 0161 {1:x16} 00 0168 {9:x16}{9:x16}{0:x96} 000174 01");
    }

    Room<Board> Join()
    {
        Connect();
        Task<Room<Board>> join = client.Join(Kinds.Board, "a");
        Joined();
        State("first");
        Check(join.IsCompleted, "the join completes");
        return join.Result;
    }

    /// <summary>Joins, and logs the room's status.</summary>
    Room JoinAndWatch()
    {
        Room room = Join();
        Pong();
        room.StatusChanged += status => log.Add(status.ToString());
        return room;
    }

    void Pong() => Receive("8f" + FakeSocket.Hex(sent.Last(f => f[0] == 7).Skip(1)));

    void State(string name)
    {
        now += 50;
        Receive($"93 00000007 04 {version += 50:x16}" + Hex(name));
    }

    void Receive(params string[] frames)
    {
        foreach (string frame in frames) socket.Inbox.Enqueue(FakeSocket.Unhex(frame));
        client.Poll();
    }

    void Pass(double ms, double step = 50)
    {
        for (double end = now + ms; now < end; client.Poll()) now += step;
    }
}
