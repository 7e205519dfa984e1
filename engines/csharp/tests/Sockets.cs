using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Limpet;

/// <summary>Plays with real sockets against the scripted gateway of web/test/engines.mjs, and prints what it has seen.</summary>
/// <remarks>The arguments are a URL, and a certificate to trust, "-", or "quit" to leave and exit at once.</remarks>
static class Sockets
{
    public static void Run(string url, string thumbprint)
    {
        var seen = new Dictionary<string, object>();
        int bytes = 0, thread = Thread.CurrentThread.ManagedThreadId;
        var options = new ClientOptions();
        if (thumbprint != "-" && thumbprint != "quit") options.OpenSocket = u => new NetSocket(u, o => o.RemoteCertificateValidationCallback = (_, c, __, ___) => c.GetCertHashString() == thumbprint);
        bool fetches = url.EndsWith("/fetch");
        if (fetches) (options.Token, options.LoadGuest, options.SaveGuest) = ("jwt", _ => "mine", (_, token) => seen["stored"] = token);
        using var client = new LimpetClient(url, options);
        bool IsSwitch(LimpetException e) => fetches && e.Text == "nothing received from the gateway";
        client.Disconnected += e => { if (!IsSwitch(e) && e.Text != "no gateway answers" && !e.Text.Contains("another guest")) seen["disconnected"] = e.Message; }; // a slow machine gets another try
        client.Closed += e => seen["closed"] = $"{(int)e.Code} {e.Text}";
        async void Play()
        {
            try
            {
                Room room = await client.Join("echo", "a", new JoinOptions { TimeoutMs = 120_000 });
                if (fetches)
                {
                    await Fetch(client, seen);
                    seen["left"] = (int)room.Ended.Code;
                    client.Dispose();
                    return;
                }
                if (thumbprint == "quit") // as in Unity's OnApplicationQuit
                {
                    _ = room.Leave();
                    client.Dispose();
                    System.Diagnostics.Process.GetCurrentProcess().Kill();
                }
                room.Message += m =>
                {
                    seen["bytes"] = bytes += Thread.CurrentThread.ManagedThreadId == thread ? m.Bytes.Count : 0;
                    if (bytes == 100 << 16) room.Send("done");
                };
                room.Send("{\"ready\":\"é\"}");
                room.Send(new byte[] { 0, 255 });
                foreach (int i in Enumerable.Range(0, 50)) room.Send(new byte[16_000]);
            }
            catch (LimpetException) when (!fetches) { } // Closed reports it
        }
        Play();
        for (; !seen.ContainsKey("closed") && !seen.ContainsKey("disconnected"); Thread.Sleep(5)) client.Poll();
        Console.WriteLine(Json.Write(seen));
    }

    static async Task Fetch(LimpetClient client, Dictionary<string, object> seen)
    {
        seen["redirect"] = (await client.Fetch("/redirect")).Status;
        seen["large"] = (await client.Fetch("/large")).Bytes.Count;
        try { await client.Fetch("/cut"); }
        catch (LimpetException e) { seen["cut"] = (int)e.Code; }
        try { await client.RedeemGuestCode("wrong"); }
        catch (LimpetException e) { seen["wrong"] = (int)e.Code; }
        await client.RedeemGuestCode((await client.CreateGuestCode()).Code);
        seen["echo"] = (await client.Fetch("/echo?a=1", "PUT", new[] { "é" })).Json;
        seen["switches"] = new object[] { (await client.Fetch("/switch")).Status, await client.SignInWith("/switch", "once"), (await client.Fetch("/purchase", "POST")).Text };
    }
}
