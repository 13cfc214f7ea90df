using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace RaftActors.Tests.Api.Streams;

/// <summary>A command that has got a second field since its first version.</summary>
public sealed record Order(string Item, int Pieces);

/// <summary>Counts pieces, and writes its snapshots itself, a line for each item.</summary>
public sealed class Warehouse : IStateMachine<Order, int>, IStreamedSnapshots
{
    private readonly SortedDictionary<string, int> _pieces = new(StringComparer.Ordinal);

    public int Apply(Order command) => _pieces[command.Item] = _pieces.GetValueOrDefault(command.Item) + command.Pieces;

    public object? Query(object query) => _pieces.GetValueOrDefault((string)query);

    public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
    {
        foreach ((string item, int pieces) in _pieces)
        {
            await destination.WriteAsync(Encoding.UTF8.GetBytes($"{pieces} {item}\n"), cancellationToken);
        }
    }

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        _pieces.Clear();
        using StreamReader lines = new(source);
        while (await lines.ReadLineAsync(cancellationToken) is { } line)
        {
            string[] parts = line.Split(' ', 2);
            _pieces[parts[1]] = int.Parse(parts[0]);
        }
    }
}

/// <summary>The application's serializer, as the first version had it: an order was always for one piece.</summary>
public sealed class FirstOrderSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 9001;

    public override string Manifest(object o) => "order";

    public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(((Order)obj).Item);

    public override object FromBinary(byte[] bytes, string manifest) => new Order(Encoding.UTF8.GetString(bytes), 1);
}

/// <summary>The same in the next version, which reads both.</summary>
public sealed class NextOrderSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 9001;

    public override string Manifest(object o) => "order-2";

    public override byte[] ToBinary(object obj) => obj is Order order ? Encoding.UTF8.GetBytes($"{order.Pieces} {order.Item}") : [];

    public override object FromBinary(byte[] bytes, string manifest)
    {
        string text = Encoding.UTF8.GetString(bytes);
        return manifest == "order" ? new Order(text, 1) : new Order(text.Split(' ', 2)[1], int.Parse(text.Split(' ', 2)[0]));
    }
}
