using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>
/// The folder in which ASP.NET Core keeps the keys of an application that is not replicated. All applications of a user share it.
/// </summary>
/// <param name="Folder">Null for a process without a home folder.</param>
internal sealed record UserProfile(DirectoryInfo? Folder)
{
    // ASP.NET Core uses a key this long before its activation, to allow for the clocks of other servers.
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(5);

    /// <summary>Tests register a profile for each node as a service.</summary>
    public static UserProfile Of(IServiceProvider services) =>
        services.GetService<UserProfile>() ?? new UserProfile(FileSystemXmlRepository.DefaultKeyStorageDirectory);

    /// <summary>Selects the keys with which a moved application may have protected something that is still valid.</summary>
    /// <param name="elements">The keys and revocations of a profile.</param>
    /// <param name="retires">
    /// True marks them as expired. They then only decrypt, and the application gets a new key that other applications do not know.
    /// </param>
    public static List<XElement> KeysToMove(IReadOnlyCollection<XElement> elements, bool retires)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        XElement[] revocations = [.. elements.Where(static element => element.Name == "revocation")];
        List<XElement> moved = [];
        foreach (XElement key in elements.Where(static element => element.Name == "key"))
        {
            bool isUnused = retires && (DateTimeOffset?)key.Element("activationDate") > now + ClockSkew;
            if (!isUnused && !Array.Exists(revocations, revocation => Revokes(revocation, key)))
            {
                XElement copy = WithoutDpapi(key);
                if (retires)
                {
                    Limit(copy.Element("activationDate"), now);
                    Limit(copy.Element("expirationDate"), now);
                }

                moved.Add(copy);
            }
        }

        return moved;
    }

    public IXmlRepository? Open() => Folder is null ? null : new FileSystemXmlRepository(Folder, NullLoggerFactory.Instance);

    private static bool Revokes(XElement revocation, XElement key)
    {
        string? id = (string?)revocation.Element("key")?.Attribute("id");
        return id == "*"
            ? (DateTimeOffset?)key.Element("creationDate") < (DateTimeOffset?)revocation.Element("revocationDate")
            : id == (string?)key.Attribute("id");
    }

    private static void Limit(XElement? date, DateTimeOffset latest)
    {
        if ((DateTimeOffset?)date > latest)
        {
            date!.SetValue(latest);
        }
    }

    /// <summary>On Windows, the keys of a profile are encrypted for this user on this machine, so no other node could read them.</summary>
    private static XElement WithoutDpapi(XElement key)
    {
        XElement copy = new(key);
        foreach (XElement secret in copy.Descendants(KeyEncryption.EncryptedSecret).ToArray())
        {
            string? decryptor = ((string?)secret.Attribute("decryptorType"))?.Split(',')[0];
            if (OperatingSystem.IsWindows() && decryptor == typeof(DpapiXmlDecryptor).FullName)
            {
                secret.ReplaceWith(new DpapiXmlDecryptor().Decrypt(secret.Elements().Single()));
            }
        }

        return copy;
    }
}
