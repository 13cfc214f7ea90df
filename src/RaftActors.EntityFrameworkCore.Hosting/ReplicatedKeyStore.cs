using System.Collections.Concurrent;
using System.Data.Common;
using System.Security.Cryptography;
using System.Xml;
using System.Xml.Linq;
using Akka.Actor;
using Akka.Event;
using Microsoft.AspNetCore.DataProtection.Infrastructure;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Features.Versions;
using RaftActors.Hosting;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>
/// The keys of data protection, encrypted in the database <see cref="OwnDatabases.Keys"/>. Its methods block, as that interface demands.
/// Thread-safe.
/// </summary>
internal sealed class ReplicatedKeyStore(IServiceProvider services) : IXmlRepository
{
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(1);

    // A founder that does not use data protection never answers, so the wait for the others must end.
    private static readonly TimeSpan FoundersTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FoundersInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Lock _barrierGate = new();

    /// <summary>
    /// Each key as this process has first read it, by its ID; null for one that it cannot decrypt. So a key stays in use here if a node
    /// with newer settings encrypts it in a way that this one cannot read.
    /// </summary>
    private readonly ConcurrentDictionary<string, XElement?> _known = new(StringComparer.Ordinal);

    private volatile KeyEncryption? _encryption;
    private volatile byte[][] _names = [];

    /// <summary>Set by the first use, which waits for a majority.</summary>
    private volatile DatabaseClient? _client;

    /// <summary>The store that is used while the database does not exist, because the deployment that adds it is under way.</summary>
    private volatile IXmlRepository? _fallback;

    /// <summary>The latest read barrier. Callers share it while it is pending, so that forged cookies cannot flood the stream.</summary>
    private Task<bool> _barrier = Task.FromResult(false);
    private int _ownWrites;

    /// <summary>True once this process has added the keys of a moved application, and adapted the stored ones to its secrets.</summary>
    private bool _isPrepared;

    public ILoggingAdapter Log => Source.Log;

    /// <summary>A value that changes whenever the stored keys, or the way to store them, may have changed.</summary>
    public Revision? Current => _client is null ? null : new(Link.Status.AppliedIndex, OwnWrites, AllCanDecrypt);

    /// <summary>The number of elements that this process has stored.</summary>
    public int OwnWrites => Volatile.Read(ref _ownWrites);

    /// <summary>The application's name and its former ones as payloads have them, as of the last read of the keys.</summary>
    public IReadOnlyList<byte[]> ApplicationNames => _names;

    /// <summary>Set when this node has encrypted plain keys. Backups still have those, so new data needs another.</summary>
    public bool NeedsNewKey { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    private DatabaseSource Source => field ??= DatabaseSource.Find(services, OwnDatabases.Keys);

    private KeyEncryption Encryption => _encryption ??= KeyEncryption.Of(HostedStreams.FindSystem(services, OwnDatabases.Keys)!, services);

    private StreamLink Link => _client!.Link;

    private IEnumerable<NodeId> Founders => Link.Definition.Members.Select(static member => member.Id);

    private bool IsDevelopment => services.GetService<IHostEnvironment>()?.IsDevelopment() == true;

    /// <summary>False while a node may run release 0.7.0, which cannot decrypt keys. Null until the member knows its rules.</summary>
    private bool? AllCanDecrypt => LocalBuilds.Of(Source.Node.ActorSystem).Find(Link)?.Finalized is { } finalized
        ? finalized.Build.Format >= LogRules.SeededFormat
        : null;

    /// <summary>Throws if the settings would leave the keys unprotected. It does not wait for other nodes.</summary>
    public void CheckSettings() => _ = Encryption;

    /// <summary>Adds the keys of a moved application now, instead of at the first use.</summary>
    public void ConnectIfBeingMoved()
    {
        if (!IsDevelopment && HasRunBefore())
        {
            Connect();
        }
    }

    public IReadOnlyCollection<XElement> GetAllElements()
    {
        if (Connect() is { } local)
        {
            return local.GetAllElements();
        }

        using KeyDatabase database = new(services);
        List<XElement> elements = database.Elements();

        // After the keys, because a node adds its keys and its name together.
        List<string> names = database.FormerNames();
        _names = names.Count > 0 && database.ApplicationName() is { } name
            ? [.. names.Union([name], StringComparer.Ordinal).Select(FormerNamesEncryptor.Encode)]
            : [];
        return [.. elements.Select(Decrypt).OfType<XElement>()];
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        if (Connect() is { } local)
        {
            local.StoreElement(element, friendlyName);
            return;
        }

        using KeyDatabase database = new(services);
        using DbTransaction transaction = database.BeginWrite(Founders);
        database.Add(Protect(element));
        transaction.Commit();
        Interlocked.Increment(ref _ownWrites);
    }

    /// <summary>The name that the first node has stored, which is this one if there is none yet.</summary>
    public string AgreeOnApplicationName(string own)
    {
        if (Connect() is not null)
        {
            return own;
        }

        using KeyDatabase database = new(services);
        if (database.ApplicationName() is null)
        {
            using DbTransaction transaction = database.BeginWrite(Founders);
            database.ProposeApplicationName(own);
            transaction.Commit();
        }

        return database.ApplicationName()!;
    }

    /// <summary>Waits until this node has every key that any node has stored. False if the database does not answer at once.</summary>
    public Task<bool> CatchUpAsync()
    {
        lock (_barrierGate)
        {
            if (_barrier.IsCompleted && _client is { HasStopped: false, Link.Status.Leader.Leader.IsNone: false } client)
            {
                _barrier = PassBarrierAsync(client);
                return _barrier;
            }

            return _barrier.IsCompleted ? Task.FromResult(false) : _barrier;
        }

        static async Task<bool> PassBarrierAsync(DatabaseClient client) =>
            await client.SubmitBarrier(BarrierTimeout, CancellationToken.None).ConfigureAwait(false) is not ReadFailed;
    }

    /// <summary>Does what had to wait for the end of a deployment. Call it only when the database answers.</summary>
    public void Maintain()
    {
        lock (_gate)
        {
            if (_fallback is not null)
            {
                AddEarlierKeys();
                _fallback = null;
            }
        }

        // Only a start adapts keys to the secrets. Otherwise nodes with different settings would undo each other's work without end.
        ProtectStoredKeys(KeyEncryption.IsPlain);
    }

    /// <summary>The first call waits for a majority. Returns the store to use instead of the database, or null.</summary>
    private IXmlRepository? Connect()
    {
        lock (_gate)
        {
            if (_client is null)
            {
                CheckSettings();
                CallContext call = CallContext.Begin(isAsync: false, seconds: null, CancellationToken.None);
                bool exists = CallContext.ResultOf(Source.ConnectUnlessDeployingAsync(call)) is not null;
                _client = CallContext.ResultOf(Source.ClientAsync(call.Restart(CallContext.Unlimited)));
                if (!exists)
                {
                    HostLogLines.KeysStayLocal(Log);
                    _fallback = UserProfile.Of(services).Open() ?? new KeysInMemory();
                }
            }

            if (_fallback is null && !_isPrepared)
            {
                AddEarlierKeys();
                AdaptToSecrets();
                _isPrepared = true;
            }

            return _fallback;
        }
    }

    /// <summary>
    /// Adds the keys and the name with which the application has run on this node before it was moved, so that its users stay signed in and
    /// its protected data stays readable. Any founder may be the one that has them, so each does this once, at its first start,
    /// and then waits for the others.
    /// </summary>
    private void AddEarlierKeys()
    {
        using KeyDatabase database = new(services);
        if (!database.IsNew() && !database.Awaits(Link.Self))
        {
            return;
        }

        bool hasRunBefore = _fallback is not null || HasRunBefore();
        using (DbTransaction transaction = database.BeginWrite(Founders))
        {
            // Another founder may know of the move, if this one has restarted since the database was founded.
            bool isMoved = !IsDevelopment && (hasRunBefore || database.FormerNames().Count > 0);
            if (database.Awaits(Link.Self) && (!isMoved || TryAddProfile(database)))
            {
                database.RemoveFounder(Link.Self);
            }

            transaction.Commit();
        }

        CallContext wait = CallContext.Begin(isAsync: false, seconds: null, CancellationToken.None).Restart(FoundersTimeout);
        while (_fallback is null && !wait.HasTimedOut && database.IsMoveIncomplete())
        {
            CallContext.ResultOf(wait.PauseAsync(FoundersInterval));
        }
    }

    /// <summary>True if the application has run without these keys: it imports a file, or only its other streams had data.</summary>
    private bool HasRunBefore()
    {
        ActorSystem system = Source.Node.ActorSystem;
        HostedStreams.Started keys = HostedStreams.Start(system, OwnDatabases.Keys)!;
        IEnumerable<Task> databases = keys.Declared.Where(static stream => stream.Value.IsAssignableTo(typeof(RaftDatabase)))
            .Select(stream => HostedStreams.Start(system, stream.Key)!.Stream);
        Task.WhenAll(databases).GetAwaiter().GetResult();

        StreamLink[] streams = [.. Source.Node.All.Select(static stream => stream.Link)];
        string?[] withData = [.. streams.Where(static stream => stream.HadDataAtStart).Select(static stream => stream.Definition.Name)];
        bool isAdded = !withData.Contains(OwnDatabases.Keys, StringComparer.Ordinal)
            && Array.Exists(withData, static name => name != OwnDatabases.Startup);
        return isAdded || Array.Exists(streams, static stream => stream.Definition.Import is not null);
    }

    private bool TryAddProfile(KeyDatabase database)
    {
        UserProfile profile = UserProfile.Of(services);
        string folder = profile.Folder?.FullName ?? "memory";
        List<XElement> keys;
        try
        {
            bool createsKeys = services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.AutoGenerateKeys;
            keys = UserProfile.KeysToMove((_fallback ?? profile.Open())?.GetAllElements() ?? [], retires: createsKeys);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or XmlException or FormatException or CryptographicException)
        {
            HostLogLines.ProfileUnreadable(Log, folder, e.Message);
            return false;
        }

        // Several nodes may have the same profile.
        HashSet<string?> stored = [.. database.Elements().Select(static element => (string?)element.Attribute("id"))];
        List<XElement> added = keys.FindAll(key => stored.Add((string?)key.Attribute("id")));
        added.ForEach(key => database.Add(Protect(key)));
        if (services.GetService<IApplicationDiscriminator>()?.Discriminator is { Length: > 0 } name)
        {
            database.AddFormerName(name);
        }

        HostLogLines.ProfileRead(Log, folder, added.Count);
        return true;
    }

    /// <summary>Encrypts the stored keys for exactly this node's secrets, so that they survive the replacement of one.</summary>
    private void AdaptToSecrets()
    {
        try
        {
            ProtectStoredKeys(static _ => true);
        }
        catch (DbException e)
        {
            // A node must start even if nobody can write now. Every start tries again.
            HostLogLines.KeysNotRefreshed(Log, e);
        }
    }

    private void ProtectStoredKeys(Func<XElement, bool> isSelected)
    {
        using KeyDatabase database = new(services);
        if (!database.Elements().Exists(element => Change(element) != element))
        {
            return;
        }

        using DbTransaction transaction = database.BeginWrite(Founders);
        bool wasPlain = false;
        database.ChangeElements(element =>
        {
            wasPlain |= KeyEncryption.IsPlain(element);
            return Change(element);
        });
        transaction.Commit();
        if (wasPlain)
        {
            HostLogLines.KeysEncrypted(Log);
            NeedsNewKey = true;
        }

        XElement Change(XElement element) =>
            isSelected(element) && (AllCanDecrypt == true || KeyEncryption.IsEncrypted(element)) ? Encryption.Protect(element) : element;
    }

    /// <summary>Returns the form in which to store a new element.</summary>
    private XElement Protect(XElement element)
    {
        if (AllCanDecrypt == false)
        {
            return element;
        }

        XElement stored = Encryption.Protect(element);
        if (KeyEncryption.IsPlain(stored) && !IsDevelopment)
        {
            HostLogLines.KeyInPlainText(Log);
        }

        return stored;
    }

    /// <summary>Returns null for a key that this node cannot decrypt. ASP.NET Core then creates a new one if it needs to.</summary>
    private XElement? Decrypt(XElement element)
    {
        if ((string?)element.Attribute("id") is not { } id)
        {
            return element;
        }

        XElement? key = _known.GetValueOrDefault(id);
        if (key is null)
        {
            key = KeyEncryption.IsEncrypted(element) ? Encryption.Decrypt(element) : element;
            if (key is null && !_known.ContainsKey(id))
            {
                HostLogLines.KeyUnreadable(Log, id);
            }

            _known[id] = key;
        }

        return key is null ? null : new XElement(key);
    }

    /// <summary>See <see cref="Current"/>. It is only compared.</summary>
    public sealed record Revision(LogIndex Applied, int OwnWrites, bool? AllCanDecrypt);

    /// <summary>What ASP.NET Core does by itself for a process without a home folder.</summary>
    private sealed class KeysInMemory : IXmlRepository
    {
        private readonly ConcurrentQueue<XElement> _elements = new();

        public IReadOnlyCollection<XElement> GetAllElements() => [.. _elements];

        public void StoreElement(XElement element, string friendlyName) => _elements.Enqueue(element);
    }
}
