using System;
using System.Collections.Generic;
using System.Threading.Tasks;

namespace Limpet
{
    /// <summary>An HTTP request to the client's gateway. It waits for a connection, which tells the guest and an address that works.</summary>
    /// <remarks>If that connection breaks, a request that is safe to repeat is sent again beside the first, which may still succeed.</remarks>
    sealed class HttpCall
    {
        public const int MaxResponse = 16 << 20;
        const double TimeoutMs = 30_000, MinGraceMs = 5_000;
        const int MaxAttempts = 5;

        readonly LimpetClient client;
        readonly string method, path;
        readonly byte[] body;
        readonly Dictionary<string, string> headers = new Dictionary<string, string>();
        readonly Task<string> token;
        readonly Action<Message, LimpetException> settle;
        readonly bool isRepeatable;
        readonly List<Internal.HttpAttempt> attempts = new List<Internal.HttpAttempt>(); // those in flight
        Message rejection; // the first response with an error's status
        int started, breaks; // the number of attempts, and Connector.Breaks at the last one
        double waited, endAt = TimeoutMs;

        public HttpCall(LimpetClient client, string method, string path, object body, bool isRepeatable, Task<string> token, Action<Message, LimpetException> settle)
        {
            if (!path.StartsWith('/')) throw new ArgumentException($"{path}: want a path on the gateway, such as /api/scores");
            (this.client, this.method, this.path, this.body, this.token, this.settle) = (client, method, path, Json.Payload(body), token, settle);
            this.isRepeatable = isRepeatable;
            if (this.body.Length > 0) headers["Content-Type"] = body is byte[] ? "application/octet-stream" : body is string ? "text/plain; charset=utf-8" : "application/json";
        }

        public bool Ended { get; private set; }

        /// <summary>Returns the JSON of a response from one of the gateway's own routes, or throws its error.</summary>
        public static object JsonOf(Message response) => response.Status == 200 ? response.Json : throw new LimpetException(response.Status switch
        {
            400 or 404 or 405 => Code.BadRequest,
            401 or 403 => Code.Unauthorized,
            410 => Code.BadToken,
            422 => Code.Refused,
            429 => Code.RateLimited,
            _ => Code.Unavailable,
        }, response.Text.Trim());

        public void Tick(double running, string guest)
        {
            if (Ended) return;
            waited += running;
            if (IsAttemptDue) StartAttempt(guest);
            for (int i = attempts.Count - 1; i >= 0 && !Ended; i--) Poll(attempts[i]);
            if (waited > endAt) Fail(client.Timeout);
        }

        public void End(Message response, LimpetException error)
        {
            if (Ended) return;
            Ended = true;
            foreach (Internal.HttpAttempt attempt in attempts) attempt.Dispose();
            client.Events.Post(() => settle(response, error));
        }

        bool IsAttemptDue
        {
            get
            {
                if (!client.IsConnected || !token.IsCompleted || rejection != null) return false;
                return started == 0 || (isRepeatable && started < MaxAttempts && breaks != client.Connector.Breaks);
            }
        }

        void StartAttempt(string guest)
        {
            try
            {
                // Every attempt speaks for the same player, whoever the client has become meanwhile.
                if (started == 0 && !string.IsNullOrEmpty(guest)) headers["Limpet-Guest"] = guest;
                if (!string.IsNullOrEmpty(token.Result)) headers["Authorization"] = "Bearer " + token.Result;
            }
            catch (Exception e) // from GetToken
            {
                Fail(Lost(e));
                return;
            }
            (started, breaks) = (started + 1, client.Connector.Breaks);
            attempts.Add(new Internal.HttpAttempt(client, method, path, headers, body));
            client.Link.WatchPath();
        }

        void Poll(Internal.HttpAttempt attempt)
        {
            LimpetException error = null;
            try
            {
                Message response = attempt.Poll();
                if (response == null) return;
                if (response.Status < 400)
                {
                    End(response, null);
                    return;
                }
                // Another attempt may have spent the code or the proof, so its response gets time to arrive.
                rejection ??= response;
                endAt = Math.Min(endAt, waited + Math.Max(MinGraceMs, waited));
            }
            catch (Exception e) { error = Lost(e); } // from a runtime's HTTP client
            attempt.Dispose();
            attempts.Remove(attempt);
            if (attempts.Count == 0) Fail(error);
        }

        void Fail(LimpetException error) => End(rejection, rejection == null ? error : null);

        LimpetException Lost(Exception e) => new LimpetException(Code.ConnectionLost, $"{path}: {e.GetBaseException().Message}");
    }
}
