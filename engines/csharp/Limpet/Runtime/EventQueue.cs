using System;
using System.Collections.Generic;
using System.Runtime.ExceptionServices;

namespace Limpet
{
    /// <summary>Defers calls to the game until a frame is handled, so that they may call the client or throw.</summary>
    sealed class EventQueue
    {
        readonly Queue<Action> calls = new Queue<Action>();
        readonly List<Exception> thrown = new List<Exception>();

        public void Post(Action call) => calls.Enqueue(call);

        public void Caught(Exception e) => thrown.Add(e);

        public void Run()
        {
            while (calls.Count > 0)
            {
                try { calls.Dequeue()(); }
                catch (Exception e) { Caught(e); }
            }
        }

        /// <summary>Throws what the game's handlers have thrown.</summary>
        public void Rethrow()
        {
            if (thrown.Count == 0) return;
            Exception e = thrown.Count == 1 ? thrown[0] : new AggregateException(thrown);
            thrown.Clear();
            ExceptionDispatchInfo.Throw(e);
        }
    }
}
