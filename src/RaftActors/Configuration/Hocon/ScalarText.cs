using System.Globalization;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>
/// Sizes and switches as people write them: 5.5MiB, 4 mb, Yes. Akka reads whole numbers, one spelling of each unit, and on, off, true and
/// false only.
/// </summary>
internal static class ScalarText
{
    /// <summary>A number with a unit: powers of 1000 (kB, MB) or of 1024 (K, KiB, M, MiB); bytes without one.</summary>
    /// <returns>False when it is none, or not a whole number of bytes.</returns>
    public static bool TryReadSize(string text, out long bytes)
    {
        text = text.Trim();
        int end = text.AsSpan().TrimEnd("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ").Length;
        decimal factor = FactorOf(text[end..].ToUpperInvariant());
        bytes = 0;
        bool isNumber = decimal.TryParse(
            text.AsSpan(0, end).TrimEnd(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal number);
        if (factor == 0 || !isNumber || number > long.MaxValue / factor)
        {
            return false;
        }

        decimal exact = number * factor;
        bytes = (long)exact;
        return exact == bytes;
    }

    /// <summary>on, off, true, false, yes or no, in letters of any case.</summary>
    public static bool TryReadSwitch(string text, out bool on)
    {
        string word = text.Trim().ToUpperInvariant();
        on = word is "ON" or "TRUE" or "YES";
        return on || word is "OFF" or "FALSE" or "NO";
    }

    private static decimal FactorOf(string unit) => unit switch
    {
        "" or "B" or "BYTE" or "BYTES" => 1,
        "KB" or "KILOBYTE" or "KILOBYTES" => 1_000,
        "MB" or "MEGABYTE" or "MEGABYTES" => 1_000_000,
        "GB" or "GIGABYTE" or "GIGABYTES" => 1_000_000_000,
        "TB" or "TERABYTE" or "TERABYTES" => 1_000_000_000_000,
        "K" or "KI" or "KIB" or "KIBIBYTE" or "KIBIBYTES" => 1L << 10,
        "M" or "MI" or "MIB" or "MEBIBYTE" or "MEBIBYTES" => 1L << 20,
        "G" or "GI" or "GIB" or "GIBIBYTE" or "GIBIBYTES" => 1L << 30,
        "T" or "TI" or "TIB" or "TEBIBYTE" or "TEBIBYTES" => 1L << 40,
        _ => 0,
    };
}
