using System.Text;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Akka.Serialization;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>An application's events, serializers and event adapters.</summary>
internal static class Samples
{
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder akka) => akka
        .WithCustomSerializer("coins", [typeof(Coin)], system => new CoinSerializer(system))
        .WithCustomSerializer("links", [typeof(Link)], system => new LinkSerializer(system))
        .WithJournal(new RaftJournalOptions(), journal => journal.AddEventAdapter<BasketAdapter>("baskets", [typeof(Basket)]));

    public static byte[] Bytes(int count)
    {
        byte[] bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }

    /// <summary>Has a serializer with a string manifest, which is its currency.</summary>
    internal sealed record Coin(string Currency)
    {
        public static readonly Coin Unwritable = new("unwritable");
        public static readonly Coin Unreadable = new("unreadable");
    }

    /// <summary>Has a serializer with a type manifest.</summary>
    internal sealed record Link(IActorRef Actor);

    /// <summary>Is read as one event for each item.</summary>
    internal sealed record Basket(params string[] Items)
    {
        public static readonly Basket Unwritable = new("unwritable");
        public static readonly Basket Unreadable = new("unreadable");
    }

    internal sealed class CoinSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 7001;

        public override string Manifest(object o) => ((Coin)o).Currency;

        public override byte[] ToBinary(object obj) => Coin.Unwritable.Equals(obj) ? throw new FormatException("No bytes.") : [];

        public override object FromBinary(byte[] bytes, string manifest) =>
            manifest == Coin.Unreadable.Currency ? throw new FormatException("No coin.") : new Coin(manifest);
    }

    private sealed class LinkSerializer(ExtendedActorSystem system) : Serializer(system)
    {
        public override int Identifier => 7002;

        public override bool IncludeManifest => true;

        public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(Serialization.SerializedActorPath(((Link)obj).Actor));

        public override object FromBinary(byte[] bytes, Type type) =>
            Activator.CreateInstance(type, system.Provider.ResolveActorRef(Encoding.UTF8.GetString(bytes)))!;
    }

    private sealed class BasketAdapter : IEventAdapter
    {
        public string Manifest(object evt) => "v2";

        public object ToJournal(object evt) =>
            evt is Basket { Items: ["unwritable"] } ? throw new FormatException("No journal model.") : new Tagged(evt, ["basket"]);

        public IEventSequence FromJournal(object evt, string manifest) => evt is Basket { Items: ["unreadable"] }
            ? throw new FormatException("No domain model.")
            : EventSequence.Create([.. ((Basket)evt).Items.Select(object (item) => $"{item} {manifest}")]);
    }
}
