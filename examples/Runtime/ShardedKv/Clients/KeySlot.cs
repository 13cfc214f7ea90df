namespace ShardedKv.Clients;

/// <summary>Redis' rule for the slot of a key: CRC-16 of the key, or of what stands between its first braces.</summary>
internal static class KeySlot
{
    public static int Of(string key)
    {
        int open = key.IndexOf('{', StringComparison.Ordinal);
        int close = open < 0 ? -1 : key.IndexOf('}', open + 1);
        ReadOnlySpan<char> hashed = close > open + 1 ? key.AsSpan(open + 1, close - open - 1) : key;
        int crc = 0;
        foreach (char letter in hashed)
        {
            crc ^= (byte)letter << 8;
            for (int bit = 0; bit < 8; bit++)
            {
                crc = (crc & 0x8000) != 0 ? (crc << 1) ^ 0x1021 : crc << 1;
            }
        }

        return (crc & 0xFFFF) % Placement.PlacementMap.SlotCount;
    }
}
