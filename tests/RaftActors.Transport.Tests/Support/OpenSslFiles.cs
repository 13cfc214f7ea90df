using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Transport.Tests.Support;

/// <summary>
/// Certificates that the program openssl has made: <c>root</c> has issued <c>issuer</c>, and that <c>ec</c> and <c>rsa</c>. Each has a
/// <c>.crt</c> and a <c>.key</c>.
/// </summary>
public sealed class OpenSslFiles : IAsyncLifetime, IDisposable
{
    // "leaf NAME ISSUER [OPTION...]" and "ca NAME ISSUER [OPTION...]" use NAME.key if it exists.
    private const string Functions = """
        set -e
        key() { [ -f $1.key ] || openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out $1.key; }
        sign() {
          name=$1; by=$2; shift 2; key $name
          openssl req -x509 -config /dev/null -key $name.key -out $name.crt -subj /CN=$name ${by:+-CA $by.crt -CAkey $by.key} "$@"
        }
        leaf() { sign "$@" -days 90 -addext basicConstraints=critical,CA:FALSE; }
        ca() { sign "$@" -days 900 -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign; }
        """;

    private readonly TemporaryFolder _common = new();
    private readonly TemporaryFolder _tests = new();

    public Task InitializeAsync() => RunAsync(_common.Path, """
        ca root ""; ca issuer root; leaf ec issuer
        openssl genrsa -out rsa.key 2048; leaf rsa issuer
        cat ec.crt issuer.crt > chain.crt
        """);

    /// <summary>Runs a script in a new folder with these files.</summary>
    internal async Task<Folder> MakeAsync(string script = "")
    {
        Folder folder = new(Directory.CreateDirectory(_tests.File($"{Guid.NewGuid():N}")).FullName);
        await folder.RunAsync($"cp '{_common.Path}'/* .\n{script}");
        return folder;
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _common.Dispose();
        _tests.Dispose();
    }

    private static async Task RunAsync(string folder, string script) =>
        (await new TestProgram("bash", "-c", $"{Functions}\n{script}").In(folder).RunAsync()).MustBe(0);

    internal sealed class Folder(string path)
    {
        public string File(string name) => name.Length == 0 ? "" : Path.Combine(path, name);

        public Task RunAsync(string script) => OpenSslFiles.RunAsync(path, script);

        public Task<LoneTransport> StartAsync(
            string certificate = "chain.crt", string key = "ec.key", string authority = "root.crt", string password = "") =>
            LoneTransport.StartAsync($$"""
                enable-ssl = on
                ssl.certificate { path = {{TestHocon.Quote(File(certificate))}}, key-path = {{TestHocon.Quote(File(key))}} }
                ssl.certificate.password = "{{password}}"
                ssl.trusted-authorities = {{TestHocon.Quote(File(authority))}}
                """);
    }
}
