using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Copies;

/// <summary>Copies the stored fields of a class or struct. A memberwise clone would also take the caches of framework types.</summary>
internal sealed class ObjectCopier(ObjectShape shape) : Copier(shape.Type)
{
    private readonly Action<object, object> _copyFixed =
        InstanceFields.CompileCopy(shape.Type, shape.Members.Where(m => IsFixed(m.Shape)).Select(m => m.Field));

    private readonly Member[] _members =
        [.. shape.Members.Where(m => !IsFixed(m.Shape)).Select(m => Instantiate<Member>(typeof(Member<>), [m.Field.FieldType], m))];

    private readonly bool _isReadOnly = shape.Members is not [] && !shape.Members.Any(m => CapturePlan.CanBeAssigned(m.Field));
    private readonly StaticInstances? _constants = shape.HasIdentity ? shape.Constants : null;

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public override bool IsShared(object value, int levels)
    {
        bool isShared = _isReadOnly && levels > 0;
        for (int i = 0; isShared && i < _members.Length; i++)
        {
            isShared = _members[i].IsShared(value, levels - 1);
        }

        return isShared || _constants?.NameOf(value) is not null;
    }

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public override object Copy(object value, GraphCopy graph, int row)
    {
        object copy = graph.Created(row, RuntimeHelpers.GetUninitializedObject(Type));
        _copyFixed(value, copy);
        foreach (Member member in _members)
        {
            member.Copy(value, copy, graph);
        }

        return copy;
    }

    private abstract class Member
    {
        public abstract bool IsShared(object owner, int levels);

        public abstract void Copy(object owner, object copy, GraphCopy graph);
    }

    private sealed class Member<T>(StoredMember member) : Member
    {
        private readonly FieldOf<T> _field = FieldAccess.Compile<T>(member.Field);
        private readonly Declaration<T> _declared = new(member.Shape);

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override bool IsShared(object owner, int levels) => _declared.IsShared(_field(owner), levels);

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override void Copy(object owner, object copy, GraphCopy graph) => _field(copy) = _declared.Copy(_field(owner), graph);
    }
}
