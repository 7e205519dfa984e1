using System;
using System.Collections.Generic;
using System.Linq;

namespace Limpet
{
    /// <summary>
    /// A struct in the shared state. It keeps its identity while it exists. Generated subclasses have a property for each
    /// field, whose setter is meant for prediction: nothing is sent to the room.
    /// </summary>
    public class StateObject
    {
        static readonly Layout Untyped = new Layout();

        internal readonly Layout Layout;
        internal Slot[] Slots;
        internal Form Form; // null until the object has been received

        public StateObject() : this(Untyped) { }

        protected StateObject(Layout layout)
        {
            (Layout, Slots) = (layout, new Slot[layout.Fields.Length]);
            for (int i = 0; i < Slots.Length; i++)
                if (!layout.Fields[i].Shape.Nullable) Slots[i].Object = layout.Fields[i].Shape.Create?.Invoke();
        }

        /// <summary>The names of the fields that the room has sent.</summary>
        public IEnumerable<string> FieldNames =>
            Form?.Place.Names.Where((_, i) => i < Slots.Length && Slots[i].Kind != ValueKind.Absent) ?? Array.Empty<string>();

        /// <summary>
        /// A field by its name in JavaScript. Without generated types it is null, or a bool, long, double, string, byte[],
        /// StateObject, StateList&lt;object&gt; or StateMap&lt;object, object&gt;.
        /// </summary>
        public object this[string name]
        {
            get => IndexOf(name) is int i && i >= 0 && i < Slots.Length ? Slots[i].Boxed : null;
            set => Set(IndexOf(name) is int i && i >= 0 ? i : throw new KeyNotFoundException($"the state has no field {name}"), Shape.Any, value);
        }

        public override string ToString() => "{" + string.Join(", ", FieldNames.Select(name => $"{name}: {Slots[IndexOf(name)]}")) + "}";

        protected T Get<T>(int field, Shape<T> shape) => shape.Read(Slots[field]);

        protected void Set<T>(int field, Shape<T> shape, T value)
        {
            Slot slot = shape.Write(value);
            if (slot.Kind == ValueKind.Integer) slot.Kind = ValueKind.Number;
            (Slots[field].Kind, Slots[field].Number, Slots[field].Object) = (slot.Kind, slot.Number, slot.Object);
        }

        /// <summary>Copies this object into an earlier copy, or a new one. Collections other than vectors are shared.</summary>
        internal StateObject CopyTo(StateObject copy)
        {
            if (copy == null || copy.Form != Form || copy.Slots.Length != Slots.Length)
            {
                copy = (StateObject)MemberwiseClone();
                copy.Slots = new Slot[Slots.Length];
            }
            for (int i = 0; i < Slots.Length; i++)
            {
                object earlier = copy.Slots[i].Object;
                copy.Slots[i] = Slots[i];
                if (Slots[i].Object is StateObject inner) copy.Slots[i].Object = inner.CopyTo(earlier == inner ? null : earlier as StateObject);
                else if (Slots[i].Object is StateCollection { IsVector: true } vector) copy.Slots[i].Object = vector.CopyTo(earlier == vector ? null : earlier as StateCollection);
            }
            return copy;
        }

        int IndexOf(string name) => Form?.Place.Names.IndexOf(name) ?? -1;
    }
}
