using System.Buffers.Text;
using System.Numerics;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>A signed integer of at most 64 bits.</summary>
internal sealed class IntegerShape<T> : BuiltInShape<T>
    where T : struct, IBinaryInteger<T>
{
    public override int ReadPrefix(ReadOnlySpan<byte> json, out T value)
    {
        // The parser also takes a plus sign and leading zeros, which JSON forbids.
        if (json is [>= (byte)'1' and <= (byte)'9', ..] && Utf8Parser.TryParse(json, out long number, out int length))
        {
            value = T.CreateChecked(number);
            return length;
        }

        return base.ReadPrefix(json, out value);
    }
}
