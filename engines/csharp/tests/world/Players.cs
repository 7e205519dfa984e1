using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Limpet;
using LimpetKinds;

/// <summary>Two guests of the world template, who whisper numbers to each other while web/test/engines.mjs kills nodes or silences paths.</summary>
sealed class Player
{
    readonly Dictionary<string, string> saved = new Dictionary<string, string>();
    readonly List<string> faults = new List<string>();
    readonly LimpetClient client;
    Room<Profile> profile;
    Room<Field> zone;
    int sent, answered, heard, transfers, drops, doubts, ticks;

    Player(IEnumerable<string> urls)
    {
        client = new LimpetClient(urls, new ClientOptions { LoadGuest = key => saved.GetValueOrDefault(key), SaveGuest = (key, value) => saved[key] = value });
    }

    // The arguments are a file whose existence ends the game, and the gateways.
    static void Main(string[] args)
    {
        Player a = new Player(args.Skip(1)), b = new Player(args.Skip(1));
        void PollUntil(Func<bool> done)
        {
            for (; !done(); Thread.Sleep(20))
            {
                a.client.Poll();
                b.client.Poll();
            }
        }
        Task joins = Task.WhenAll(a.Join(), b.Join());
        PollUntil(() => joins.IsCompleted);
        joins.Wait();
        Console.WriteLine("playing");
        PollUntil(() => a.Step(b) & b.Step(a) && File.Exists(args[0]));
        DateTime end = DateTime.UtcNow.AddMinutes(1);
        PollUntil(() => a.Settled(b) && b.Settled(a) || DateTime.UtcNow > end);
        Console.WriteLine(Json.Write(new[] { a, b }.Select(p => new Dictionary<string, object>
        {
            ["sent"] = p.sent, ["answered"] = p.answered, ["heard"] = p.heard, ["transfers"] = p.transfers, ["drops"] = p.drops,
            ["doubts"] = p.doubts, ["faults"] = p.faults,
        })));
    }

    async Task Join()
    {
        var patient = new JoinOptions { TimeoutMs = 120_000 };
        await client.Join(Kinds.Profile, options: patient);
        string guest = client.User;
        bool first = await client.SignInWith("/platform", guest);
        await client.SignOut();
        bool unasked = await client.SignInWith("/platform", guest), asked = await client.SignInWith("/platform", guest, switchUser: true);
        await client.RemoveLogin("platform");
        await client.SignInWith("/platform", guest + "-other"); // it would throw if she still had a login there
        profile = await client.Join(Kinds.Profile, options: patient);
        zone = await client.Join(Kinds.Harbor, options: patient);
        if ((first, unasked, asked, client.User) != (true, false, true, guest)) faults.Add($"sign-ins: {first}, {unasked}, {asked}, as {client.User}");
        if (!client.GuestStored) faults.Add("the guest is not stored");
        foreach (Room room in new Room[] { profile, zone }) room.Left += e => faults.Add($"{room.Id}: {e.Message}");
        client.Disconnected += _ => drops++;
        zone.Transferred += _ => transfers++;
        profile.StatusChanged += status => doubts += status == LimpetStatus.Unstable ? 1 : 0;
        profile.Resumed += () => Console.WriteLine($"resumed {client.User}");
        profile.Changed += () =>
        {
            int[] numbers = profile.Shared.Log.Where(line => line.From != null).Select(line => int.Parse(line.Text)).ToArray();
            int last = numbers.LastOrDefault();
            if (last < heard || numbers.FirstOrDefault() > heard + 1 || !numbers.SequenceEqual(Enumerable.Range(last + 1 - numbers.Length, numbers.Length)))
                faults.Add($"heard {string.Join(",", numbers)} after {heard}");
            heard = last;
        };
    }

    bool Settled(Player other) => answered == sent && other.heard == sent;

    bool Step(Player other)
    {
        if (++ticks % 5 != 0 || faults.Count > 0) return true;
        if (sent - Math.Min(other.heard, answered) < 4) Whisper(other); // the log keeps only 20 lines
        Walker me = zone.Smooth(zone.Shared.Walkers.Get(zone.Member));
        if (me != null) zone.Send(new Walk { X = me.Y, Y = Constants.Harbor.Size - me.X }, latest: "to");
        if (ticks % 100 == 0) zone.Send(new Travel());
        return true;
    }

    async void Whisper(Player other)
    {
        try { await profile.Request(new Whisper { To = other.client.User, Text = (++sent).ToString() }); }
        catch (LimpetException e) { faults.Add($"whisper: {e.Message}"); }
        answered++;
    }
}
