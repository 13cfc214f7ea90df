using System.Globalization;

namespace RaftActors.Sqlite.Native;

/// <summary>
/// The decimal that .NET 10 makes of a double: 15 significant digits, without trailing zeros. The cast of .NET 11 keeps all digits, so
/// members on different runtimes would diverge. The results are part of replicated states, and must never change.
/// </summary>
internal static class StableDecimal
{
    private const int Digits = 15;
    private const int MaxScale = 28;

    // Math.Pow may differ between platforms.
    private static readonly double[] PowersOfTen =
        [.. Enumerable.Range(0, MaxScale + 1).Select(static n => double.Parse($"1e{n}", CultureInfo.InvariantCulture))];

    /// <exception cref="OverflowException">No decimal can hold it.</exception>
    public static decimal Of(double number)
    {
        double size = Math.Abs(number);
        if (!(size < Math.ScaleB(1, 96)))
        {
            throw new OverflowException("Value was either too large or too small for a Decimal.");
        }

        if (size < Math.ScaleB(1, -95))
        {
            return 0;
        }

        // Formatting with "G15" would not do: the last digit depends on the rounding errors of exactly these steps.
        int magnitude = (int)Math.Floor((Math.ILogB(size) + 1) * 0.30103);
        int scale = Math.Clamp(Digits - 1 - magnitude, size < PowersOfTen[Digits] ? 0 : -MaxScale, MaxScale);
        double scaled = scale < 0 ? size / PowersOfTen[-scale] : size * PowersOfTen[scale];
        if (scaled < PowersOfTen[Digits - 1] && scale < MaxScale)
        {
            (scaled, scale) = (scaled * 10, scale + 1);
        }

        long digits = (long)Math.Round(scaled);
        for (int zeros = 0; zeros < Digits - 1 && scale > 0 && digits % 10 == 0; zeros++)
        {
            (digits, scale) = (digits / 10, scale - 1);
        }

        decimal result = new((int)digits, (int)(digits >> 32), 0, number < 0, (byte)Math.Max(scale, 0));
        return digits == 0 ? 0 : scale < 0 ? result * (long)PowersOfTen[-scale] : result;
    }
}
