using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Limpet;
using LimpetKinds;

/// <summary>This client's part in TestValuesArriveAsSent of test/integration: it prints the values that it gets, and sends them back.</summary>
static class Program
{
    static void Main(string[] args)
    {
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        Console.OutputEncoding = new System.Text.UTF8Encoding(false);
        using var client = new LimpetClient(args[0], new ClientOptions { LoadGuest = _ => null, SaveGuest = (_, _) => { } });
        Task played = Play(client);
        for (; !played.IsCompleted; Thread.Sleep(10)) client.Poll();
        played.Wait();
    }

    static async Task Play(LimpetClient client)
    {
        Room<State> first = await client.Join(Kinds.Sample, "first");
        var told = new TaskCompletionSource<Told>();
        first.Message += m => told.SetResult((Told)m.Value);
        ValuesJSON values = await first.Request(new Get());
        Print(first.Shared.Values);
        Print("response", values);
        Print("message", (await told.Task).Values);

        Room<State> second = await client.Join(Kinds.Sample, "second", new JoinOptions { Data = new Hello { Values = values } });
        second.Send(new Put { Values = values });
        Message echoed = await client.Fetch("/echo/second", "POST", new Dictionary<string, object> { ["type"] = "Echo", ["values"] = values });
        Print("http", new ValuesJSON(echoed.Json));
        Console.WriteLine(await second.Request(new Report { Values = values }));
    }

    static void Print(Values v) => Print("state", v.Flag, v.Small, v.Safe, v.Odd, v.Round, v.Least, (ulong)v.Most, v.Seed, v.Maybe, List(v.Party), Map(v.Ranks),
        List(v.Hand), List(v.Pair), v.Ratio, (decimal)v.Riches, v.Name, v.Gold, List(v.Blob), v.Wait, v.At);

    static void Print(string way, ValuesJSON v) => Print(way, v.Flag, v.Small, v.Safe, v.Odd, v.Round, v.Least, (ulong)v.Most, v.Seed, v.Maybe, List(v.Party), Map(v.Ranks),
        List(v.Hand), List(v.Pair), v.Ratio, (decimal)v.Riches, v.Name, v.Gold, v.Blob, v.Wait, v.At);

    static void Print(string way, params object[] values)
    {
        string[] fields = "flag small safe odd round least most seed maybe party ranks hand pair ratio riches name gold blob wait at".Split(' ');
        for (int i = 0; i < fields.Length; i++) Console.WriteLine($"{way} {fields[i]} {(values[i] is bool ? Json.Write(values[i]) : values[i])}");
    }

    static string List<T>(IEnumerable<T> items) => $"[{string.Join(" ", items)}]";

    static string Map<TKey>(IEnumerable<KeyValuePair<TKey, long>> rows) => "map" + List(rows.Select(row => $"{row.Key}:{row.Value}"));
}
