using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection.AuthenticatedEncryption;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftActors.Hosting;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>Makes a node follow the keys that any node creates or revokes. Thread-safe.</summary>
/// <remarks>
/// ASP.NET Core's provider caches the keys for a day, and even after a change of its own it answers once more from that cache. So this
/// class adds the stored keys and revocations to its answers, and replaces it with a new one when another key has to protect new data.
/// </remarks>
/// <param name="services">The application's services.</param>
/// <param name="createProvider">Creates ASP.NET Core's provider, with an empty cache.</param>
internal sealed class SharedKeyRing(IServiceProvider services, Func<IKeyRingProvider> createProvider) : IKeyRingProvider
{
    /// <summary>How long a caller waits for a refresh that is under way, before it continues with the keys that it has.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(2);

    private readonly ReplicatedKeyStore _store = services.GetRequiredService<ReplicatedKeyStore>();
    private readonly IKeyManager _manager = services.GetRequiredService<IKeyManager>();
    private readonly IDefaultKeyResolver _resolver = services.GetRequiredService<IDefaultKeyResolver>();
    private readonly KeyManagementOptions _options = services.GetRequiredService<IOptions<KeyManagementOptions>>().Value;
    private readonly Lock _gate = new();

    private volatile IKeyRingProvider _provider = createProvider();

    /// <summary>The provider's latest answer; null until it has given one.</summary>
    private volatile IKeyRing? _latest;

    /// <summary>The stored keys as of <see cref="_revision"/>. The dictionary is replaced, and never changed.</summary>
    private volatile Dictionary<Guid, IKey> _keys = [];

    /// <summary>The store's revision before the last refresh that succeeded; null until there was one.</summary>
    private volatile ReplicatedKeyStore.Revision? _revision;

    /// <summary>The store's count of this node's own writes when the last refresh began.</summary>
    private volatile int _ownWrites;

    /// <summary>After a failure, when to try again, as <see cref="Environment.TickCount64"/>. Otherwise 0.</summary>
    private long _retryAt;
    private TimeSpan _retryDelay = MinRetryDelay;

    /// <summary>True if the keys may have changed since the provider has answered, or a failed refresh is to be repeated.</summary>
    public bool IsBehind => _latest is not null && (_store.Current != _revision || (Volatile.Read(ref _retryAt) != 0 && MayRetry));

    private bool MayRetry => Environment.TickCount64 >= Volatile.Read(ref _retryAt);

    public IKeyRing GetCurrentKeyRing()
    {
        // What this node has revoked or created holds from its next call on.
        if (_store.OwnWrites != _ownWrites)
        {
            Refresh();
        }

        // The keys are read first, because a refresh replaces the provider first.
        Dictionary<Guid, IKey> keys = _keys;
        IKeyRing cached = _provider.GetCurrentKeyRing();
        _latest = cached;
        return new Ring(this, cached, isDefaultRevoked: keys.GetValueOrDefault(cached.DefaultKeyId) is { IsRevoked: true });
    }

    /// <summary>Reads the keys again if they may have changed. It blocks. After a failure, the keys so far stay in use.</summary>
    [SuppressMessage("Design", "CA1031", Justification = "The application's encryptor may throw anything, and must not stop the host.")]
    public void Refresh()
    {
        if (!_gate.TryEnter(MaxWait))
        {
            return;
        }

        int ownWrites = _store.OwnWrites;
        try
        {
            if (IsBehind)
            {
                ReadKeys();
            }
        }
        catch (Exception e)
        {
            if (MayRetry)
            {
                HostLogLines.KeysNotRefreshed(_store.Log, e);
                Volatile.Write(ref _retryAt, Environment.TickCount64 + (long)_retryDelay.TotalMilliseconds);
                _retryDelay = _retryDelay * 2 < MaxRetryDelay ? _retryDelay * 2 : MaxRetryDelay;
            }
        }
        finally
        {
            _ownWrites = ownWrites;
            _gate.Exit();
        }
    }

    private void ReadKeys()
    {
        ReplicatedKeyStore.Revision? revision = _store.Current;
        _store.Maintain();
        if (_store.NeedsNewKey && _options.AutoGenerateKeys)
        {
            DateTimeOffset now = TimeProvider.System.GetUtcNow();
            _manager.CreateNewKey(now, now + _options.NewKeyLifetime);
            _store.NeedsNewKey = false;
        }

        Dictionary<Guid, IKey> keys = _manager.GetAllKeys().ToDictionary(static key => key.KeyId);
        try
        {
            FollowDefaultKey(keys);
        }
        finally
        {
            // A revocation holds even if no new key could be created.
            _keys = keys;
            _revision = revision;
        }
    }

    /// <summary>
    /// Replaces the provider if a stored key supersedes its default key, or if that is no longer valid. In the second case the new provider
    /// creates a key. A key that this node cannot decrypt is no reason, or two nodes could answer each other's keys with new ones for ever.
    /// </summary>
    private void FollowDefaultKey(Dictionary<Guid, IKey> keys)
    {
        Guid current = _latest!.DefaultKeyId;
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        IKey? preferred = _resolver.ResolveDefaultKeyPolicy(now, keys.Values).DefaultKey;
        bool isValid = keys.GetValueOrDefault(current) is { IsRevoked: false } key && key.ExpirationDate > now;
        if (preferred is null && !isValid && !MayRetry)
        {
            // Each attempt may add a useless key, so the delay holds however often the keys change.
            return;
        }

        if (preferred is null ? !isValid : preferred.KeyId != current)
        {
            ReplaceProvider();
        }

        Volatile.Write(ref _retryAt, 0);
        _retryDelay = MinRetryDelay;
    }

    private void ReplaceProvider()
    {
        IKeyRingProvider provider = createProvider();
        IKeyRing ring = provider.GetCurrentKeyRing();

        // ASP.NET Core uses the key that it has just created, even if that is revoked from the start.
        if (_manager.GetAllKeys().Any(key => key.KeyId == ring.DefaultKeyId && key.IsRevoked))
        {
            throw new CryptographicException("All keys are revoked up to a date in the future, so no valid key can be created before it.");
        }

        _latest = ring;
        _provider = provider;
    }

    /// <summary>Finds a key that the provider does not know. Another node may have created it a moment ago.</summary>
    private IKey? Find(Guid keyId)
    {
        if (!_keys.ContainsKey(keyId) && _store.CatchUpAsync().GetAwaiter().GetResult())
        {
            Refresh();
        }

        return _keys.GetValueOrDefault(keyId);
    }

    private bool IsRevoked(Guid keyId) => _keys.GetValueOrDefault(keyId) is { IsRevoked: true };

    private sealed class Ring(SharedKeyRing shared, IKeyRing cached, bool isDefaultRevoked) : IKeyRing
    {
        public Guid DefaultKeyId => cached.DefaultKeyId;

        public IAuthenticatedEncryptor? DefaultAuthenticatedEncryptor => isDefaultRevoked
            ? throw new CryptographicException($"The key {DefaultKeyId} has been revoked, and no valid key has replaced it yet.")
            : cached.DefaultAuthenticatedEncryptor;

        public IAuthenticatedEncryptor? GetAuthenticatedEncryptorByKeyId(Guid keyId, out bool isRevoked)
        {
            IAuthenticatedEncryptor? encryptor =
                cached.GetAuthenticatedEncryptorByKeyId(keyId, out isRevoked) ?? shared.Find(keyId)?.CreateEncryptor();
            isRevoked |= shared.IsRevoked(keyId);
            return encryptor is not null && shared._store.ApplicationNames is { Count: > 1 } names
                ? new FormerNamesEncryptor(encryptor, names)
                : encryptor;
        }
    }
}
