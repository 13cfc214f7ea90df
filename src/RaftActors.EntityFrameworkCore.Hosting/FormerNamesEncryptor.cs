using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.DataProtection.AuthenticatedEncryption;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>
/// Also decrypts what a moved application has protected under another of its names. The name is by default the content root, and nothing
/// tells which of the nodes has the one that the application had before.
/// </summary>
/// <remarks>
/// The name is the first purpose in a payload's authenticated data. That data is part of ASP.NET Core's stored format: a header of 4 bytes,
/// the key's ID, the number of purposes in 4 bytes, and each purpose as <see cref="BinaryWriter"/> writes a string.
/// </remarks>
/// <param name="inner">The encryptor of a key.</param>
/// <param name="names">The application's names, from <see cref="Encode"/>.</param>
internal sealed class FormerNamesEncryptor(IAuthenticatedEncryptor inner, IReadOnlyList<byte[]> names) : IAuthenticatedEncryptor
{
    private const int PurposesOffset = 24;

    /// <summary>Returns a name as the authenticated data of a payload has it.</summary>
    public static byte[] Encode(string name)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes, Encoding.UTF8);
        writer.Write(name);
        return bytes.ToArray();
    }

    public byte[] Encrypt(ArraySegment<byte> plaintext, ArraySegment<byte> additionalAuthenticatedData) =>
        inner.Encrypt(plaintext, additionalAuthenticatedData);

    public byte[] Decrypt(ArraySegment<byte> ciphertext, ArraySegment<byte> additionalAuthenticatedData)
    {
        try
        {
            return inner.Decrypt(ciphertext, additionalAuthenticatedData);
        }
        catch (CryptographicException)
        {
            foreach (byte[] data in WithOtherNames(additionalAuthenticatedData))
            {
                try
                {
                    return inner.Decrypt(ciphertext, data);
                }
                catch (CryptographicException)
                {
                    // The next name may fit.
                }
            }

            throw;
        }
    }

    /// <summary>Returns nothing for an application that has chosen its name itself.</summary>
    private IEnumerable<byte[]> WithOtherNames(ArraySegment<byte> data)
    {
        if (names.FirstOrDefault(name => data.AsSpan(PurposesOffset).StartsWith(name)) is not { } own)
        {
            yield break;
        }

        foreach (byte[] other in names.Where(name => name != own))
        {
            yield return [.. data[..PurposesOffset], .. other, .. data[(PurposesOffset + own.Length)..]];
        }
    }
}
