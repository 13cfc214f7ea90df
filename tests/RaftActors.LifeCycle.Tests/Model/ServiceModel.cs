using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>The streams of one history of the service. A restore or a forced recovery begins another.</summary>
internal sealed class ServiceModel
{
    private static readonly StreamId OrdersId = RaftStreamOptions.IdOf(IAppClient.Orders);

    // With deleted tenants, which a backup may still hold.
    private readonly Dictionary<StreamId, StreamModel> _streams = new() { [OrdersId] = new StreamModel(IAppClient.Orders) };
    private readonly SortedDictionary<string, StreamModel> _lists = new(StringComparer.Ordinal);
    private HashSet<StreamId> _existing = [];
    private HashSet<StreamId> _optional = [];

    // What became known about the tenant of each name, and when: it is being created or deleted, it has this id, or it is gone.
    private List<TenantChange> _changes = [];

    public StreamModel Orders => _streams[OrdersId];

    public IEnumerable<StreamModel> Tenants => _existing.Order().Select(id => _streams[id]);

    public IEnumerable<StreamId> TenantsWithCommands => _existing.Order().Where(id => _streams[id].MinCount > 0);

    public IEnumerable<StreamModel> Streams => Tenants.Prepend(Orders);

    public StreamModel Of(StreamId id, string name) => _streams.TryGetValue(id, out StreamModel? known) ? known : _streams[id] = new(name);

    public StreamId IdOf(StreamModel stream) => _streams.Single(known => known.Value == stream).Key;

    /// <summary>The tenant exists, and nobody has begun to delete it.</summary>
    public bool IsStable(StreamId tenant) =>
        _existing.Contains(tenant) && _changes.FindLast(change => change.Name == _streams[tenant].Name) is { IsOpen: false };

    public bool Demands(StreamId stream, long number) => _streams.GetValueOrDefault(stream)?.Demands(number) == true;

    /// <summary>The list of a persistent actor, of the stream of bytes, or of the database.</summary>
    public StreamModel ListOf(string name) => _lists.TryGetValue(name, out StreamModel? known) ? known : _lists[name] = new(name);

    /// <summary>A tenant is about to be created or deleted.</summary>
    public void Changing(string name) => _changes.Add(new(DateTimeOffset.UtcNow, name, null, IsOpen: true));

    public void Created(StreamId id, string name)
    {
        Of(id, name);
        _existing.Add(id);
        _changes.Add(new(DateTimeOffset.UtcNow, name, id));
    }

    public void Deleted(string name)
    {
        _existing.RemoveWhere(id => _streams[id].Name == name);
        _changes.Add(new(DateTimeOffset.UtcNow, name, null));
    }

    public ServiceModel Copy()
    {
        ServiceModel copy = new() { _existing = [.. _existing], _optional = [.. _optional], _changes = [.. _changes] };
        _lists.ToList().ForEach(list => copy._lists[list.Key] = list.Value.Copy());
        _streams.ToList().ForEach(s => copy._streams[s.Key] = s.Value.Copy());
        return copy;
    }

    /// <summary>A history that has all of this one, and any part of what <paramref name="later"/> has added to it.</summary>
    public ServiceModel Permitting(ServiceModel later)
    {
        ServiceModel model = new() { _changes = [.. _changes] };
        later._lists.ToList().ForEach(list => model._lists[list.Key] = ListOf(list.Key).Permitting(list.Value));
        model._existing = [.. _existing.Intersect(later._existing)];
        model._optional = [.. _existing.Union(later._streams.Keys.Except(_streams.Keys)).Except(model._existing)];
        model._changes.AddRange(later._changes.Except(_changes).Select(change => change with { IsOpen = true }));
        foreach ((StreamId id, StreamModel stream) in later._streams.Where(s => s.Key == OrdersId || model.MayExist(s.Key)))
        {
            model._streams[id] = (_streams.GetValueOrDefault(id) ?? new StreamModel(stream.Name)).Permitting(stream);
        }

        return model;
    }

    /// <summary>The service as it was at an earlier moment.</summary>
    /// <param name="seen">By a stream's id or a list's name: what clients had seen of it up to this time is demanded.</param>
    /// <param name="listed">The same for the list of tenants.</param>
    /// <param name="sent">Nothing that began after this time is permitted.</param>
    public ServiceModel Between(Func<StreamId?, string, DateTimeOffset> seen, DateTimeOffset listed, DateTimeOffset sent)
    {
        ServiceModel model = new() { _changes = _changes.FindAll(change => change.Time <= listed) };
        foreach (IGrouping<string, TenantChange> tenant in _changes.Where(change => change.Time <= sent).GroupBy(change => change.Name))
        {
            if (tenant.Last() is { IsOpen: false } last && last.Time <= listed)
            {
                model._existing.UnionWith(last.Id is { } id ? [id] : []);
                continue;
            }

            model._optional.UnionWith(_streams.Keys.Where(id => _streams[id].Name == tenant.Key));
            model.Changing(tenant.Key);
        }

        _lists.ToList().ForEach(list => model._lists[list.Key] = list.Value.Between(seen(null, list.Key), sent));
        foreach ((StreamId id, StreamModel stream) in _streams.Where(s => s.Key == OrdersId || model.MayExist(s.Key)))
        {
            model._streams[id] = stream.Between(seen(id, stream.Name), sent);
        }

        return model;
    }

    public void VerifyTenants(Tenant[] listed)
    {
        foreach (Tenant tenant in listed)
        {
            ThrowUnless(MayExist(tenant.Id), "deleted tenant is listed", () => $"{tenant.Name} ({tenant.Id})");
        }

        StreamId[] missing = [.. _existing.Except(listed.Select(t => t.Id))];
        ThrowUnless(missing.Length == 0, "lost tenant", () => string.Join(", ", missing.Select(id => _streams[id].Name)));
        _optional.Except(listed.Select(t => t.Id)).ToList().ForEach(id => _streams.Remove(id));
        (_existing, _optional) = ([.. listed.Select(t => t.Id)], []);
    }

    private bool MayExist(StreamId id) => _existing.Contains(id) || _optional.Contains(id);

    private sealed record TenantChange(DateTimeOffset Time, string Name, StreamId? Id, bool IsOpen = false);
}
