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

    public StreamModel Orders => _streams[OrdersId];

    public IEnumerable<StreamModel> Tenants => _existing.Order().Select(id => _streams[id]);

    public IEnumerable<StreamId> TenantsWithCommands => _existing.Order().Where(id => _streams[id].MinCount > 0);

    public IEnumerable<StreamModel> Streams => Tenants.Prepend(Orders);

    public StreamModel Of(StreamId id, string name) => _streams.TryGetValue(id, out StreamModel? known) ? known : _streams[id] = new(name);

    /// <summary>The list of a persistent actor, or of the stream of bytes.</summary>
    public StreamModel ListOf(string name) => _lists.TryGetValue(name, out StreamModel? known) ? known : _lists[name] = new(name);

    public void Created(StreamId id, string name)
    {
        Of(id, name);
        _existing.Add(id);
    }

    public void Deleted(string name) => _existing.RemoveWhere(id => _streams[id].Name == name);

    public ServiceModel Copy()
    {
        ServiceModel copy = new() { _existing = [.. _existing], _optional = [.. _optional] };
        _lists.ToList().ForEach(list => copy._lists[list.Key] = list.Value.Copy());
        _streams.ToList().ForEach(s => copy._streams[s.Key] = s.Value.Copy());
        return copy;
    }

    /// <summary>A history that has all of this one, and any part of what <paramref name="later"/> has added to it.</summary>
    public ServiceModel Permitting(ServiceModel later)
    {
        ServiceModel model = new();
        later._lists.ToList().ForEach(list => model._lists[list.Key] = ListOf(list.Key).Permitting(list.Value));
        model._existing = [.. _existing.Intersect(later._existing)];
        model._optional = [.. _existing.Union(later._streams.Keys.Except(_streams.Keys)).Except(model._existing)];
        foreach ((StreamId id, StreamModel stream) in later._streams.Where(s => s.Key == OrdersId || model.MayExist(s.Key)))
        {
            model._streams[id] = (_streams.GetValueOrDefault(id) ?? new StreamModel(stream.Name)).Permitting(stream);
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
}
