using System.Globalization;

namespace RaftActors.EntityFrameworkCore.Texts;

/// <summary>The argument of a pragma. SQLite reads each as far as it can, and never refuses one.</summary>
/// <param name="Text">In upper case, without quotes.</param>
internal readonly record struct PragmaValue(string Text)
{
    public bool IsOn => Text is "ON" or "YES" or "TRUE" || (Text is [>= '0' and <= '9', ..] && Number != 0);

    /// <summary>The number that it begins with; 0 if there is none.</summary>
    public long Number
    {
        get
        {
            if (Text is ['0', 'X', .. string hex])
            {
                return long.TryParse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out long bits) ? bits : 0;
            }

            string sign = Text is ['-' or '+', ..] ? Text[..1] : "";
            string digits = string.Concat(Text[sign.Length..].TakeWhile(char.IsAsciiDigit));
            return long.TryParse(sign + digits, CultureInfo.InvariantCulture, out long number) ? number : 0;
        }
    }

    /// <summary>The same, but 0 if it needs more than 32 bits.</summary>
    public int SmallNumber => Number is >= int.MinValue and <= int.MaxValue and var number ? (int)number : 0;
}
