using System;
using System.Collections.Generic;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>An HTTP request to the client's gateway. It waits for a connection, which tells the guest and an address that works.</summary>
    sealed class HttpCall
    {
        public const int MaxResponse = 16 << 20;
        const double TimeoutMs = 30_000;

        readonly LimpetClient client;
        readonly string method, path;
        readonly byte[] body;
        readonly Dictionary<string, string> headers = new Dictionary<string, string>();
        readonly Task<string> token;
        readonly Action<Message, LimpetException> settle;
        HttpExchange exchange;
        double waited;

        public HttpCall(LimpetClient client, string method, string path, object body, Task<string> token, Action<Message, LimpetException> settle)
        {
            if (!path.StartsWith('/')) throw new ArgumentException($"{path}: want a path on the gateway, such as /api/scores");
            (this.client, this.method, this.path, this.body, this.token, this.settle) = (client, method, path, Json.Payload(body), token, settle);
            if (this.body.Length > 0) headers["Content-Type"] = body is byte[] ? "application/octet-stream" : body is string ? "text/plain; charset=utf-8" : "application/json";
        }

        public bool Ended { get; private set; }

        /// <summary>Returns the JSON of a response from one of the gateway's own routes, or throws its error.</summary>
        public static object JsonOf(Message response) => response.Status == 200 ? response.Json : throw new LimpetException(response.Status switch
        {
            400 or 404 or 405 => Code.BadRequest,
            401 or 403 => Code.Unauthorized,
            410 => Code.BadToken,
            429 => Code.RateLimited,
            _ => Code.Unavailable,
        }, response.Text.Trim());

        public void Tick(double running, string gateway, string guest)
        {
            if (Ended) return;
            waited += running;
            try
            {
                if (exchange == null && client.IsConnected && token.IsCompleted) Start(new Uri(gateway), guest);
                if (exchange?.Poll() is Message response) End(response, null);
                else if (waited > TimeoutMs) End(null, client.Timeout);
            }
            catch (Exception e) // from GetToken, or from a runtime's HTTP client
            {
                End(null, new LimpetException(Code.ConnectionLost, $"{path}: {e.GetBaseException().Message}"));
            }
        }

        public void End(Message response, LimpetException error)
        {
            if (Ended) return;
            Ended = true;
            exchange?.Dispose();
            client.Events.Post(() => settle(response, error));
        }

        void Start(Uri gateway, string guest)
        {
            if (!string.IsNullOrEmpty(token.Result)) headers["Authorization"] = "Bearer " + token.Result;
            if (!string.IsNullOrEmpty(guest)) headers["Limpet-Guest"] = guest;
            var url = new Uri(gateway.Scheme.Replace("ws", "http") + "://" + gateway.Authority + path);
            exchange = new HttpExchange(method, url, headers, body, client.Link.Socket);
        }
    }
}
