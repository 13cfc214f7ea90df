using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore.Hosting;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.OneCall.KeyCluster;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>The keys of data protection are of no use to someone who has the files, but not the secret.</summary>
public sealed class KeyEncryptionSpec
{
    /// <summary>Backups hold copies of these two. They are compressed, so a search in them would prove nothing.</summary>
    [Fact]
    public async Task No_log_or_store_must_hold_a_key_in_plain_text()
    {
        await using KeyCluster cluster = new(1);
        await cluster.Hosts.StartAllAsync();
        string payload = cluster.Protect(1);
        string id = $"{Assert.Single(cluster.Hosts[1].GetRequiredService<IKeyManager>().GetAllKeys()).KeyId}";

        await cluster.RestartAllAsync();

        Assert.NotEmpty(ByteSearch.FilesWith(cluster.Hosts.DataOf(1), id));
        Assert.Empty(ByteSearch.FilesWith(cluster.Hosts.Folder.Path, "masterKey"));
        Assert.Equal(Text, cluster.Unprotect(1, payload));
        Assert.False(cluster.Hosts.HasLogged("unencrypted"));
    }

    [Fact]
    public async Task Keys_must_survive_the_replacement_of_the_secret_and_then_be_closed_to_the_old_one()
    {
        await using KeyCluster cluster = new(3);
        await cluster.Hosts.StartAllAsync();
        string payload = cluster.Protect(1);

        foreach (string secrets in (string[])[$"{OldSecret},{NewSecret}", $"{NewSecret},{OldSecret}", NewSecret])
        {
            cluster.Secret = secrets;
            foreach (int node in cluster.Hosts.Founders)
            {
                await cluster.Hosts.StopAsync(node);
                await cluster.Hosts.StartAsync(node);
                Assert.Equal(Text, cluster.Unprotect(node, payload));
            }
        }

        XElement[] stored = [.. XElement.Parse($"<all>{await cluster.StoredAsync()}</all>").Elements()];
        Assert.All(stored, key => Assert.Null(new KeyEncryption([OldSecret]).Decrypt(key)));
        Assert.All(stored, key => Assert.NotNull(new KeyEncryption([NewSecret]).Decrypt(key)));
    }

    [Fact]
    public async Task Data_must_serve_with_another_secret_and_its_keys_return_after_one_start_with_the_former()
    {
        await using KeyCluster cluster = new(1);
        await cluster.Hosts.StartAllAsync();
        string before = cluster.Protect(1);

        cluster.Secret = NewSecret;
        await cluster.RestartAllAsync();
        string after = cluster.Protect(1);
        Assert.Null(cluster.Unprotect(1, before));
        Assert.Equal(Text, cluster.Unprotect(1, after));
        await cluster.Hosts.WarnedAsync("a secret that this node lacks");

        foreach (string? former in (string?[])[OldSecret, null])
        {
            cluster.KeysSecret = former;
            await cluster.RestartAllAsync();
            Assert.All([before, after], payload => Assert.Equal(Text, cluster.Unprotect(1, payload)));
        }
    }

    [Fact]
    public async Task Key_that_was_stored_in_plain_text_must_be_encrypted_and_protect_nothing_new()
    {
        await using KeyCluster cluster = new(1) { Secret = null };
        await cluster.Hosts.StartAllAsync();
        string before = cluster.Protect(1);
        Guid exposed = Assert.Single(cluster.Hosts[1].GetRequiredService<IKeyManager>().GetAllKeys()).KeyId;
        await cluster.Hosts.WarnedAsync("stored in plain text, also in backups");

        cluster.KeysSecret = NewSecret;
        await cluster.RestartAllAsync();

        Assert.DoesNotContain("masterKey", await cluster.StoredAsync(), StringComparison.Ordinal);
        Assert.Equal(Text, cluster.Unprotect(1, before));
        await Poll.UntilAsync(() => new Guid(cluster.Hosts[1].GetDataProtector("test").Protect([1]).AsSpan(4, 16)) != exposed);
    }

    [Fact]
    public async Task Node_with_certificates_must_not_start_until_it_can_encrypt_its_keys()
    {
        await using KeyCluster cluster = new(1) { Secret = null };
        using X509Certificate2 certificate = NewCertificate();
        string file = cluster.Hosts.Folder.File("node.pem");
        using RSA key = certificate.GetRSAPrivateKey()!;
        await File.WriteAllLinesAsync(file, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        cluster.More = host => host.Configuration["Raft:Tls:Certificate"] = host.Configuration["Raft:Tls:Authority"] = file;

        RaftConfigurationException refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => cluster.Hosts.StartAsync(1));
        Assert.Contains("RaftKeys:Secret", refusal.Message, StringComparison.Ordinal);

        cluster.KeysSecret = NewSecret;
        cluster.Hosts.Move(1);
        await cluster.Hosts.StartAsync(1);
        Assert.StartsWith("<encryptedKey ", await cluster.StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Encryptor_of_the_application_must_protect_new_and_moved_keys_whatever_the_secret()
    {
        await using KeyCluster cluster = new(1);
        using X509Certificate2 certificate = NewCertificate();
        await using ServiceProvider single = cluster.BeforeMove(1);
        string moved = single.GetDataProtector("test").Protect(Text);
        cluster.ImportFrom = MovedKeysSpec.CreateFile(cluster);
        cluster.More = host => host.Services.AddDataProtection().ProtectKeysWithCertificate(certificate);
        await cluster.Hosts.StartAllAsync();
        string created = cluster.Protect(1);

        cluster.Secret = NewSecret;
        await cluster.RestartAllAsync();

        Assert.All([moved, created], payload => Assert.Equal(Text, cluster.Unprotect(1, payload)));
        Assert.Empty(ByteSearch.FilesWith(cluster.Hosts.DataOf(1), Assert.Single(cluster.MasterKeysInProfile(1))));
    }

    [Fact]
    public void Key_that_0_8_0_has_encrypted_must_stay_readable()
    {
        const string Sample = """
            <encryptedKey id="5d1f7c52-8f0e-4b7a-9c31-2a6e4d80b913">
              <copy>AAECAwQFBgcICQoL5m/TQ9IRNwAL7V+k7FzzKiu5y7ziQxJ/kWTwG4VaclVHAG5J1VEwNOgIxOXxuZoWYR4uMbUbQaRNjnL7c/hTbGA=</copy>
            </encryptedKey>
            """;

        XElement? key = new KeyEncryption([NewSecret, OldSecret]).Decrypt(XElement.Parse(Sample));

        Assert.Equal("""<key id="5d1f7c52-8f0e-4b7a-9c31-2a6e4d80b913" />""", key?.ToString());
    }

    private static X509Certificate2 NewCertificate()
    {
        using RSA key = RSA.Create(2048);
        CertificateRequest request = new("CN=node", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
    }
}
