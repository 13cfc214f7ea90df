using System.Globalization;
using Akka.Actor;

namespace RaftActors.Coordination.Downing;

/// <summary>What the resolvers of a cluster tell each other. It travels as a string, which needs no serializer of its own.</summary>
internal abstract record ResolverMessage
{
    /// <summary>Null for a message that is malformed, or of a later release.</summary>
    public static ResolverMessage? Decode(string text) => text.Split(' ') switch
    {
        ["missed", var by, .. var members] when AddressOf(by) is { } reporter =>
            new Missed(reporter, members.Select(AddressOf).OfType<Address>().ToHashSet()),
        ["member?", var uid] when int.TryParse(uid, CultureInfo.InvariantCulture, out int number) => new AmIMember(number),
        ["removed", var uid] when int.TryParse(uid, CultureInfo.InvariantCulture, out int number) => new Removed(number),
        ["inside", var uid] when int.TryParse(uid, CultureInfo.InvariantCulture, out int number) => new Inside(number),
        ["outside", var uid] when int.TryParse(uid, CultureInfo.InvariantCulture, out int number) => new Outside(number),
        ["undecided"] => new Undecided(),
        ["voter"] => new Voter(),
        _ => null,
    };

    public abstract string Encode();

    private static Address? AddressOf(string text) => Address.TryParse(text, out Address? address) ? address : null;

    /// <summary>The sender hosts the lock stream. The others may know it under another name than the cluster does.</summary>
    public sealed record Voter : ResolverMessage
    {
        public override string Encode() => "voter";
    }

    /// <summary>The members that do not answer one of them.</summary>
    public sealed record Missed(Address By, IReadOnlySet<Address> Members) : ResolverMessage
    {
        public override string Encode() => string.Join(' ', ["missed", By, .. Members.Order()]);
    }

    /// <summary>The sender, with this UID, asks a member that it cannot reach otherwise. The question passes a quarantine.</summary>
    public sealed record AmIMember(int Uid) : ResolverMessage
    {
        public override string Encode() => string.Create(CultureInfo.InvariantCulture, $"member? {Uid}");
    }

    /// <summary>The other answer: the sender runs and stays, but cannot say that the one who asks has been removed.</summary>
    public sealed record Undecided : ResolverMessage
    {
        public override string Encode() => "undecided";
    }

    /// <summary>The cluster that has the quorum does not include the process with this UID.</summary>
    public sealed record Removed(int Uid) : ResolverMessage
    {
        public override string Encode() => string.Create(CultureInfo.InvariantCulture, $"removed {Uid}");
    }

    /// <summary>The sender holds the cluster lock, and its cluster includes the process with this UID.</summary>
    public sealed record Inside(int Uid) : ResolverMessage
    {
        public override string Encode() => string.Create(CultureInfo.InvariantCulture, $"inside {Uid}");
    }

    /// <summary>The sender holds the cluster lock, and its cluster does not include the process with this UID.</summary>
    public sealed record Outside(int Uid) : ResolverMessage
    {
        public override string Encode() => string.Create(CultureInfo.InvariantCulture, $"outside {Uid}");
    }
}
