using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor.Setup;

namespace RaftActors.Internal.Operations.Restoring;

/// <summary>For a <see cref="ConfiguredRestore"/>: the members of the streams that an application starts on some nodes.</summary>
internal sealed class DeclaredMembers : Setup
{
    public ConcurrentDictionary<StreamId, ImmutableArray<Member>> Streams { get; } = new();
}
