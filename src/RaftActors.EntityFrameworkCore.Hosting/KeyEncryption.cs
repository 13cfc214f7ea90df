using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftActors.Internal.Configuration;
using RaftActors.Transport.Configuration;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>
/// Encrypts the keys of data protection before they are stored: with the application's own encryptor if it has one, and otherwise with the
/// node's secrets. Thread-safe.
/// </summary>
/// <remarks>
/// A key is encrypted once for each secret, so all nodes can read it while a secret is being replaced. The element and the derivation are a
/// stored format: see docs/internals/formats.md.
/// </remarks>
internal sealed class KeyEncryption
{
    /// <summary>The setting with further secrets, which protect only the keys and open no port.</summary>
    public const string Setting = "RaftKeys:Secret";

    private const string EncryptedKey = "encryptedKey";
    private const string Copy = "copy";

    // Whoever has a backup can test guesses offline. That must not be cheaper than with the certificate that the secret stands for.
    private const int Iterations = 100_000;
    private const int KeyBytes = 32;
    private const int NonceBytes = 12;
    private const int TagBytes = 16;

    private static readonly XNamespace AspNet = "http://schemas.asp.net/2015/03/dataProtection";

    private readonly byte[][] _keys;
    private readonly IXmlEncryptor? _own;

    /// <param name="secrets">The node's secrets, if it has any.</param>
    /// <param name="own">The application's encryptor, if it has one.</param>
    public KeyEncryption(IEnumerable<string> secrets, IXmlEncryptor? own = null)
    {
        _keys = [.. secrets.Distinct(StringComparer.Ordinal).Select(Derive)];
        _own = own is NullXmlEncryptor ? null : own;
    }

    /// <summary>
    /// The encryptor for ASP.NET Core, which would warn if it had none. It changes nothing, because only the store knows whether all nodes
    /// can read an encrypted key yet, and it has to encrypt the keys again when the secret is replaced.
    /// </summary>
    public static IXmlEncryptor LeftToStore { get; } = new NullXmlEncryptor();

    /// <summary>The element in which ASP.NET Core keeps the output of an <see cref="IXmlEncryptor"/>.</summary>
    public static XName EncryptedSecret { get; } = AspNet + "encryptedSecret";

    /// <exception cref="RaftConfigurationException">The node has certificates, and nothing to encrypt the keys with.</exception>
    /// <exception cref="ConfigurationException">A secret is too weak.</exception>
    public static KeyEncryption Of(ActorSystem system, IServiceProvider services)
    {
        Config config = system.Settings.Config;
        string section = TlsCheck.SectionOf(config);
        string[] ofPort = config.HasPath(section) ? SecretSetting.Read(config.GetConfig(section), section) : [];
        string[] ofKeys = services.GetService<IConfiguration>()?[Setting] is { } text ? SecretSetting.Parse(text, Setting) : [];
        IXmlEncryptor? encryptor = services.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlEncryptor;
        bool hasNothing = ofPort.Length == 0 && ofKeys.Length == 0 && encryptor == LeftToStore;

        // A node's certificate cannot serve: the other nodes lack its private key, and a renewal would lose what it has encrypted.
        if (hasNothing && TlsCheck.IsEnabled(config, section) && services.GetService<IHostEnvironment>()?.IsDevelopment() != true)
        {
            throw new RaftConfigurationException(
                Setting,
                null,
                "is missing. This node has certificates instead of a secret, so its log and backups would hold the keys of data protection "
                + "in plain text. Generate a secret with 'raftactors secret', and give it to all nodes, for instance in the variable "
                + "RaftKeys__Secret. Or call ProtectKeysWithCertificate");
        }

        return new KeyEncryption([.. ofPort, .. ofKeys], encryptor);
    }

    /// <summary>True if the element is a key that was encrypted with secrets.</summary>
    public static bool IsEncrypted(XElement element) => element.Name == EncryptedKey;

    /// <summary>True if the element holds key material that anyone can read.</summary>
    public static bool IsPlain(XElement element) => PlainParts(element).Length > 0;

    /// <summary>
    /// Returns the form in which an element has to be stored. That is the same object if it has this form already, and if this node has
    /// no means to encrypt it, or to decrypt it first.
    /// </summary>
    public XElement Protect(XElement element)
    {
        if (IsEncrypted(element))
        {
            bool isCurrent = element.Elements(Copy).Count() == _keys.Length && _keys.All(key => Decrypt(element, key) is not null);
            return !isCurrent && Decrypt(element) is { } decrypted ? EncryptWithSecrets(decrypted) : element;
        }

        if (!IsPlain(element))
        {
            return element;
        }

        if (_own is not null)
        {
            return EncryptWith(_own, element);
        }

        return _keys.Length > 0 ? EncryptWithSecrets(element) : element;
    }

    /// <summary>Returns the key in an element that <see cref="IsEncrypted"/>; null if none of this node's secrets fits.</summary>
    public XElement? Decrypt(XElement element) => _keys.Select(key => Decrypt(element, key)).FirstOrDefault(static key => key is not null);

    private static byte[] Derive(string secret) =>
        Rfc2898DeriveBytes.Pbkdf2(secret.AsSpan(), "RaftActors data protection 1"u8, Iterations, HashAlgorithmName.SHA256, KeyBytes);

    // NullXmlEncryptor, and so LeftToStore, only wraps its input in "unencryptedKey".
    private static XElement[] PlainParts(XElement element) =>
    [
        .. element.Descendants().Where(static part => (bool?)part.Attribute(AspNet + "requiresEncryption") == true
            && part.Ancestors(EncryptedSecret).All(static wrapper => wrapper.Element("unencryptedKey") is not null)),
    ];

    /// <summary>Gives the result that ASP.NET Core would have stored, had it created the key with this encryptor.</summary>
    private static XElement EncryptWith(IXmlEncryptor encryptor, XElement key)
    {
        XElement result = new(key);
        foreach (XElement part in PlainParts(result))
        {
            EncryptedXmlInfo encrypted = encryptor.Encrypt(new XDocument(new XElement(part)).Root!);
            XAttribute decryptor = new("decryptorType", encrypted.DecryptorType.AssemblyQualifiedName!);
            XElement replaced = part.Ancestors(EncryptedSecret).FirstOrDefault() ?? part;
            replaced.ReplaceWith(new XElement(EncryptedSecret, decryptor, encrypted.EncryptedElement));
        }

        return result;
    }

    /// <summary>Returns the nonce, the tag and the ciphertext.</summary>
    private static byte[] Encrypt(byte[] text, byte[] key)
    {
        byte[] nonce = RandomNumberGenerator.GetBytes(NonceBytes);
        byte[] tag = new byte[TagBytes];
        byte[] ciphertext = new byte[text.Length];
        using AesGcm aes = new(key, TagBytes);
        aes.Encrypt(nonce, text, ciphertext, tag);
        return [.. nonce, .. tag, .. ciphertext];
    }

    private static XElement? Decrypt(XElement element, byte[] key)
    {
        const int Header = NonceBytes + TagBytes;
        using AesGcm aes = new(key, TagBytes);
        foreach (byte[] copy in element.Elements(Copy).Select(static copy => Convert.FromBase64String(copy.Value)))
        {
            byte[] text = new byte[copy.Length - Header];
            try
            {
                aes.Decrypt(copy.AsSpan(0, NonceBytes), copy.AsSpan(Header), copy.AsSpan(NonceBytes, TagBytes), text);
                return XElement.Parse(Encoding.UTF8.GetString(text));
            }
            catch (AuthenticationTagMismatchException)
            {
                // This copy is for another secret.
            }
        }

        return null;
    }

    private XElement EncryptWithSecrets(XElement element)
    {
        byte[] text = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));
        return new XElement(
            EncryptedKey, element.Attribute("id"), _keys.Select(key => new XElement(Copy, Convert.ToBase64String(Encrypt(text, key)))));
    }
}
