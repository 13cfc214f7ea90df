using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Captures;

/// <summary>
/// The values that one field had in the captured instances of a type. A copy of each instance would be a million more objects for the
/// garbage collector to move while commands wait.
/// </summary>
internal abstract class CapturedField
{
    /// <summary>Compiles the access once, for all captures.</summary>
    public static Func<CapturedField> FactoryFor(FieldInfo field) => (Func<CapturedField>)typeof(Of<>).MakeGenericType(field.FieldType)
        .GetMethod(nameof(Of<>.Factory))!.Invoke(null, [field])!;

    public abstract void Add(object owner);

    public abstract void Restore(int row, object copy);

    private sealed class Of<T>(FieldOf<T> field) : CapturedField
    {
        private readonly Chunks<T> _values = new();

        public static Func<CapturedField> Factory(FieldInfo field)
        {
            FieldOf<T> access = FieldAccess.Compile<T>(field);
            return () => new Of<T>(access);
        }

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override void Add(object owner) => _values.Add(field(owner));

        public override void Restore(int row, object copy) => field(copy) = _values[row];
    }
}
