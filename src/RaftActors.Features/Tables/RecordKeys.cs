namespace RaftActors.Features.Tables;

/// <summary>The first byte of each key in an <see cref="IRecordStore"/>. The numbers are stored, so they never change.</summary>
internal static class RecordKeys
{
    public const byte Position = 0;
    public const byte Rules = 1;
    public const byte Sessions = 2;
    public const byte Tables = 3;
}
