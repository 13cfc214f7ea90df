using Akka.Configuration;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>The files that openssl and cert-manager write work, or the start says what is wrong with them.</summary>
[Trait("Tier", "Quick")]
public sealed class KeyFormatSpec(OpenSslFiles files) : IClassFixture<OpenSslFiles>
{
    private const string Ec = "cp chain.crt c; ";
    private const string Rsa = "cat rsa.crt issuer.crt > c; ";
    private const string Pkcs12 = "openssl pkcs12 -export -certfile issuer.crt -out c ";
    private const string Ed25519 = "openssl genpkey -algorithm ed25519 -out ed.key; leaf ed issuer; ";

    // A script writes the certificate's file "c", and perhaps the key's file "k". Only the root is trusted, so "c" must bring the issuer.
    [Theory]
    [InlineData("PKCS #8, EC", Ec + "cp ec.key k")]
    [InlineData("PKCS #8, RSA", Rsa + "cp rsa.key k")]
    [InlineData("PKCS #1", Rsa + "openssl rsa -in rsa.key -traditional -out k")]
    [InlineData("SEC 1", Ec + "openssl ec -in ec.key -out k")]
    [InlineData("EC PARAMETERS", "openssl ecparam -name secp384r1 -genkey -out p.key; leaf p issuer; cat p.crt issuer.crt > c; cp p.key k")]
    [InlineData("encrypted EC", Ec + "openssl pkcs8 -topk8 -in ec.key -passout pass:secret -out k", "secret")]
    [InlineData("encrypted RSA", Rsa + "openssl pkcs8 -topk8 -v2 des3 -in rsa.key -passout pass:secret -out k", "secret")]
    [InlineData("needless password", Ec + "(echo NOT ENCRYPTED; cat ec.key) > k", "secret")]
    [InlineData("DER, PKCS #1", Rsa + "openssl rsa -in rsa.key -traditional -outform der -out k")]
    [InlineData("DER, PKCS #8", Ec + "openssl pkcs8 -topk8 -in ec.key -outform der -passout pass:secret -out k", "secret")]
    [InlineData("DER certificate", "openssl x509 -in ec.crt -outform der -out c; cat ec.key issuer.crt > k")]
    [InlineData("PKCS #12, EC", Pkcs12 + "-in ec.crt -inkey ec.key -passout pass:secret", "secret")]
    [InlineData("PKCS #12, no password", Pkcs12 + "-in rsa.crt -inkey rsa.key -passout pass:")]
    [InlineData("PKCS #12, RC2", Pkcs12 + "-legacy -in rsa.crt -inkey rsa.key -passout pass:secret", "secret")]
    [InlineData("key first", "cat ec.key ec.crt issuer.crt > c")]
    [InlineData("key between", "cat rsa.crt rsa.key issuer.crt root.crt > c")]
    [InlineData("root first", "cat root.crt issuer.crt ec.crt ec.key > c")]
    [InlineData("no line breaks between", "for f in ec.crt issuer.crt ec.key; do printf %s \"$(cat $f)\"; done > c")]
    [InlineData("BOM and CRLF", @"for f in ec.crt issuer.crt ec.key; do printf '\xef\xbb\xbf'; sed 's/$/\r/' $f; done > c")]
    [InlineData("UTF-16", "iconv -t UTF-16 chain.crt > c; iconv -t UTF-16BE ec.key > k; iconv -t UTF-16 root.crt > r; mv r root.crt")]
    [InlineData("text", "(openssl x509 -text -in ec.crt; openssl x509 -text -in issuer.crt) > c; openssl pkey -text -in ec.key > k")]
    [InlineData("bag attributes", Pkcs12 + "-in ec.crt -inkey ec.key -passout pass:; openssl pkcs12 -in c -nodes -passin pass: >p; mv p c")]
    [InlineData("DER authority", Ec + "cp ec.key k; openssl x509 -in root.crt -outform der -out r; mv r root.crt")]
    [InlineData("Ed25519 issuer", "openssl genpkey -algorithm ed25519 -out e.key; ca e root; leaf l e; cat l.crt e.crt l.key > c")]
    public async Task Format_must_work_on_both_sides(string format, string script, string password = "")
    {
        OpenSslFiles.Folder folder = await files.MakeAsync(script);
        await using LoneTransport node = await StartAsync(folder, password);

        Assert.True((await node.GreetAsync(node)).StartsWith("CN=", StringComparison.Ordinal), format);
    }

    [Theory]
    [InlineData("of type ED25519, and only RSA and ECDSA", Ed25519 + "cp ed.crt c; cp ed.key k")]
    [InlineData("only RSA and ECDSA", Ed25519 + Pkcs12 + "-in ed.crt -inkey ed.key -passout pass:")]
    [InlineData("no password is set", Ec + "openssl pkcs8 -topk8 -in ec.key -passout pass:secret -out k")]
    [InlineData("password does not decrypt", Ec + "openssl pkcs8 -topk8 -in ec.key -passout pass:secret -out k", "wrong")]
    [InlineData("scrypt", Ec + "openssl pkcs8 -topk8 -scrypt -in ec.key -passout pass:secret -out k", "secret")]
    [InlineData("Check the password", Pkcs12 + "-in ec.crt -inkey ec.key -passout pass:secret", "wrong")]
    [InlineData("does not belong to the certificate", Ec + "cp rsa.key k")]
    [InlineData("does not belong to the certificate", Ec + "cp root.key k")]
    [InlineData("there is no private key", Ec)]
    [InlineData("the private key is damaged", Ec + "head -n 2 ec.key > k")]
    [InlineData("the private key is damaged", Ec + "echo nonsense > k")]
    [InlineData("holds no certificate", "cp ec.key c; cp chain.crt k")]
    [InlineData("holds no certificate", "touch c")]
    [InlineData("holds no certificate", "echo nonsense > c")]
    [InlineData("holds no certificate in PEM or DER", Ec + "cp ec.key k; cp root.key root.crt")]
    public async Task File_that_cannot_work_must_be_refused_with_the_reason(string reason, string script, string password = "")
    {
        OpenSslFiles.Folder folder = await files.MakeAsync(script);

        ConfigurationException refused = await Assert.ThrowsAsync<ConfigurationException>(() => StartAsync(folder, password));

        Assert.Contains(reason, refused.Message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Key_with_traditional_encryption_must_be_refused_with_a_command_that_converts_it()
    {
        OpenSslFiles.Folder folder = await files.MakeAsync("openssl ec -in ec.key -aes256 -passout pass:secret -out old.key");
        ConfigurationException refused =
            await Assert.ThrowsAsync<ConfigurationException>(() => folder.StartAsync(key: "old.key", password: "secret"));

        await folder.RunAsync($"{refused.Message.Split("Convert it: ")[1]} -passin pass:secret -passout pass:secret");

        await using LoneTransport node = await folder.StartAsync(key: "new.key", password: "secret");
        Assert.Equal("CN=ec", await node.GreetAsync(node));
    }

    [Fact]
    public async Task Mounted_secret_must_be_followed_through_its_renewal()
    {
        // As the kubelet writes a secret: a folder for each version, and one link that is replaced atomically.
        static string Version(string name) => $"""
            ca ca-{name} root; openssl ecparam -name prime256v1 -genkey -noout -out {name}.key; leaf {name} ca-{name}
            mkdir -p tls/..{name}; cp {name}.key tls/..{name}/tls.key; cp ca-{name}.crt tls/..{name}/ca.crt
            cat {name}.crt ca-{name}.crt > tls/..{name}/tls.crt
            cd tls; ln -s ..{name} ..data_tmp; mv -T ..data_tmp ..data
            """;
        OpenSslFiles.Folder folder = await files.MakeAsync($"{Version("first")}; ln -s ..data/tls.crt ..data/tls.key ..data/ca.crt .");
        await using LoneTransport node = await folder.StartAsync("tls/tls.crt", "tls/tls.key", "tls/ca.crt");
        Assert.Equal("CN=first", await node.GreetAsync(node));

        await folder.RunAsync($"{Version("second")}; rm -r ..first");

        Assert.Equal("CN=second", await node.GreetAsync(node));
        Assert.Empty(RaftTransport.GetCertificateWarnings(node.System));
    }

    [Fact]
    public async Task Certificate_that_is_renewed_before_its_key_must_wait_for_it()
    {
        OpenSslFiles.Folder folder = await files.MakeAsync();
        await using LoneTransport node = await folder.StartAsync();

        await folder.RunAsync("cat rsa.crt issuer.crt > chain.crt");
        Assert.Equal("CN=ec", await node.GreetAsync(node));
        Assert.Contains("a restart would fail", Assert.Single(RaftTransport.GetCertificateWarnings(node.System)), StringComparison.Ordinal);

        await folder.RunAsync("cp rsa.key ec.key");
        Assert.Equal("CN=rsa", await node.GreetAsync(node));
        Assert.Empty(RaftTransport.GetCertificateWarnings(node.System));
    }

    private static Task<LoneTransport> StartAsync(OpenSslFiles.Folder folder, string password) =>
        folder.StartAsync("c", File.Exists(folder.File("k")) ? "k" : "", password: password);
}
