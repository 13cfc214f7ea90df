using System.Collections.Concurrent;
using Akka.Actor.Setup;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The keywords that <c>AddRaftDatabase</c> got in <c>importFrom</c>. They apply to all connections to that database.</summary>
internal sealed class DeclaredKeywords : Setup
{
    public ConcurrentDictionary<string, ConnectionKeywords> ByDatabase { get; } = new(StringComparer.Ordinal);
}
