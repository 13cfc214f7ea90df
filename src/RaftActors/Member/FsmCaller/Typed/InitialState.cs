using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>What <c>Save</c> has returned for an object that had applied nothing. It is kept encoded, so nothing can change it.</summary>
internal sealed class InitialState(MachineCodec codec, IObjectSnapshots empty)
{
    private readonly byte[] _bytes = codec.EncodeOwnState(empty.SaveObject(), readsBack: true);

    public bool IsHeldBy(object machine)
    {
        byte[] held = codec.EncodeOwnState(((IObjectSnapshots)machine).SaveObject(), readsBack: false);
        return held.AsSpan().SequenceEqual(_bytes) || (held is [ValueFormat.Kind, ..] && _bytes is [ValueFormat.Kind, ..]
            && ValueDigest.Of(held, EqualityMode.Content) == ValueDigest.Of(_bytes, EqualityMode.Content));
    }

    public void LoadInto(object machine) => ((IObjectSnapshots)machine).LoadObject(codec.DecodeState(_bytes));
}
