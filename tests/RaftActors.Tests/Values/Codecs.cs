using System.Text;
using Akka.Actor;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>An actor system, and the codec of a stream whose commands, results and state are all of one type.</summary>
public sealed class Codecs : IAsyncLifetime
{
    public ExtendedActorSystem Actors { get; } = (ExtendedActorSystem)ActorSystem.Create("values", "akka.loglevel = OFF");

    internal ObjectCodec Objects => new(Actors);

    public static byte[] Stored(string text) => [3, .. Encoding.UTF8.GetBytes(text)];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Actors.Terminate();

    public byte[] Encode<T>(T command) => Objects.EncodeCommand(command!, Declared<T>.Shape);

    public T Decode<T>(byte[] command)
        where T : notnull => (T)For<T>().DecodeCommand(command);

    /// <summary>What release 0.2.0 wrote for this value.</summary>
    public byte[] Released(object value) => new AkkaFormat(Actors).Encode(value, AkkaFormat.LegacyKind);

    /// <summary>The value as it arrives as a command, query, result, answer, copied state and snapshot.</summary>
    public T[] Copies<T>(T value)
        where T : notnull
    {
        MachineCodec codec = For<T>();
        byte[] command = Encode(value), snapshot = codec.EncodeState(value);
        Assert.Equal(snapshot, Finish(codec.SaveState(value)));
        Assert.Equal(codec.Digest(() => value), codec.BeginDigest(() => value, out _)(default));
        return
        [
            (T)codec.DecodeCommand(command),
            (T)codec.DecodeQuery(Objects.EncodeQuery(value)),
            Objects.DecodeReply<T>(codec.EncodeResult(value)),
            Objects.DecodeReply<T>(codec.EncodeAnswer(value)),
            (T)Objects.Values.Copy(value, Declared<T>.Shape),
            (T)codec.DecodeState(snapshot),
        ];
    }

    internal static byte[] Finish(SavedState state)
    {
        using MemoryStream bytes = new();
        state.WriteTo(piece => bytes.Write(piece.Span), default);
        return bytes.ToArray();
    }

    internal MachineCodec For<T>()
        where T : notnull => new(Objects, typeof(IHolder<T>), typeof(T), typeof(T));

    private interface IHolder<T> : ISnapshotOf<T>
        where T : notnull;
}
