using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Data.Sqlite;

namespace RaftActors.Persistence.Tests.Migration.SqlServer;

/// <summary>Speaks as much of SQL Server's protocol, TDS 7.4, as the tool's driver needs. A <see cref="TSqlSession"/> answers.</summary>
internal sealed class TdsServer : IDisposable
{
    private const byte Int = 0x26, Date = 0x2A, LongText = 0x63, Bit = 0x68, Bytes = 0xA5, Text = 0xE7;

    // All packets but the last must have the size of the login's, with their header.
    private const int PacketBytes = 4096 - 8;

    private static readonly byte[] Collation = [0x09, 0x04, 0xD0, 0x00, 0x34];

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public TdsServer(string file)
    {
        Database = $"Data Source={file};Pooling=false";
        _listener.Start();
        _ = AcceptAsync();
    }

    /// <summary>The SQLite database that has its tables.</summary>
    public string Database { get; }

    public string Connection =>
        $"Server=127.0.0.1,{((IPEndPoint)_listener.LocalEndpoint).Port};Database=shop;User ID=app;Password=secret;Encrypt=false";

    public ConcurrentQueue<(string Text, int Parameters)> Requests { get; } = new();

    public void Dispose() => _listener.Dispose();

    private static byte[] Short(string text) => [(byte)text.Length, .. Encoding.Unicode.GetBytes(text)];

    private static byte[] Token(byte kind, params byte[] body) => [kind, .. BitConverter.GetBytes((ushort)body.Length), .. body];

    private static byte[] Done(byte status = 0, long rows = 0) => [0xFD, status, 0, 0, 0, .. BitConverter.GetBytes(rows)];

    private static byte[] Error(string message)
    {
        byte[] text = [.. BitConverter.GetBytes((ushort)message.Length), .. Encoding.Unicode.GetBytes(message)];
        return [.. Token(0xAA, [1, 0, 0, 0, 1, 16, .. text, .. new byte[6]]), .. Done(status: 2)];
    }

    private static byte[]? ReadLong(BinaryReader from, bool isInChunks)
    {
        if (!isInChunks)
        {
            return from.ReadUInt16() is not ushort.MaxValue and var length ? from.ReadBytes(length) : null;
        }

        List<byte>? bytes = from.ReadInt64() == -1 ? null : [];
        while (bytes is not null && from.ReadInt32() is > 0 and var chunk)
        {
            bytes.AddRange(from.ReadBytes(chunk));
        }

        return bytes?.ToArray();
    }

    /// <summary>A date becomes its ticks. The older type of dates, which would round them, is not supported.</summary>
    private static object? ReadValue(BinaryReader from)
    {
        byte type = from.ReadByte();
        if (type == LongText)
        {
            from.ReadBytes(sizeof(int) + Collation.Length);
            return Encoding.Unicode.GetString(from.ReadBytes(from.ReadInt32()));
        }

        if (type is Text or Bytes)
        {
            bool isInChunks = from.ReadUInt16() == ushort.MaxValue;
            from.ReadBytes(type == Text ? Collation.Length : 0);
            return ReadLong(from, isInChunks) is not { } value ? null : type == Text ? Encoding.Unicode.GetString(value) : value;
        }

        (byte scale, byte[] bytes) = (from.ReadByte(), from.ReadBytes(from.ReadByte()));
        return bytes.Length == 0 ? null : type switch
        {
            Int or Bit => (long)new System.Numerics.BigInteger(bytes),
            Date when scale == 7 => Unsigned(bytes[..5]) + (Unsigned(bytes[5..]) * TimeSpan.TicksPerDay),
            _ => throw new NotSupportedException($"A parameter has the type {type:X}."),
        };

        static long Unsigned(byte[] bytes) => (long)new System.Numerics.BigInteger(bytes, isUnsigned: true);
    }

    private static byte[] Result(SqliteDataReader reader)
    {
        List<object[]> rows = [];
        string[] declared = [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetDataTypeName)];
        while (reader.Read())
        {
            rows.Add(new object[reader.FieldCount]);
            reader.GetValues(rows[^1]);
        }

        byte[] types =
        [
            .. declared.Select((name, i) => name.Equals("datetime2", StringComparison.OrdinalIgnoreCase) ? Date
                : name.Equals("bit", StringComparison.OrdinalIgnoreCase) ? Bit
                : name.Equals("nvarchar", StringComparison.OrdinalIgnoreCase) ? Text
                : rows.Select(row => row[i]).FirstOrDefault(v => v is not DBNull) switch { string => Text, byte[] => Bytes, _ => Int }),
        ];
        List<byte> answer = types.Length == 0 ? [] : [0x81, (byte)types.Length, 0];
        foreach (byte type in types)
        {
            byte[] info = type switch { Text => [0x40, 0x1F, .. Collation], Bytes => [0xFF, 0xFF], Date => [7], Bit => [1], _ => [8] };
            answer.AddRange([0, 0, 0, 0, 1, 0, type, .. info, .. Short("")]);
        }

        rows.ForEach(row => answer.AddRange([0xD1, .. row.Zip(types, Value).SelectMany(value => value)]));
        return [.. answer, .. Done(status: 0x10, Math.Max(rows.Count, reader.RecordsAffected))];

        static byte[] Value(object value, byte type) => value switch
        {
            DBNull => type == Text ? [0xFF, 0xFF] : type == Bytes ? BitConverter.GetBytes(-1L) : [0],
            string text => [.. BitConverter.GetBytes((ushort)(2 * text.Length)), .. Encoding.Unicode.GetBytes(text)],
            byte[] { Length: 0 } => new byte[12],
            byte[] bytes => [.. BitConverter.GetBytes(bytes.LongLength), .. BitConverter.GetBytes(bytes.Length), .. bytes, 0, 0, 0, 0],
            long ticks when type == Date && Math.DivRem(ticks, TimeSpan.TicksPerDay) is var (days, time) =>
                [8, .. BitConverter.GetBytes(time)[..5], .. BitConverter.GetBytes(days)[..3]],
            _ => type == Bit ? [1, (byte)(long)value] : [8, .. BitConverter.GetBytes((long)value)],
        };
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync());
        }
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using TcpClient client = accepted;
        using TSqlSession session = new(Database);
        client.NoDelay = true;
        byte[] header = new byte[8];
        for (List<byte> message = []; await client.GetStream().ReadAtLeastAsync(header, 8, throwOnEndOfStream: false) == 8;)
        {
            byte[] body = new byte[BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(2)) - 8];
            await client.GetStream().ReadExactlyAsync(body);
            message.AddRange(body);
            if ((header[1] & 1) == 1)
            {
                byte[][] packets = [.. Answer(session, header[0], [.. message]).Chunk(PacketBytes)];
                message.Clear();
                foreach (byte[] packet in packets)
                {
                    (byte isLast, int length) = ((byte)(packet == packets[^1] ? 1 : 0), packet.Length + 8);
                    await client.GetStream().WriteAsync((byte[])[4, isLast, (byte)(length >> 8), (byte)length, 0, 0, 1, 0, .. packet]);
                }
            }
        }
    }

    private byte[] Answer(TSqlSession session, byte kind, byte[] message)
    {
        const byte Batch = 1, Call = 3, Transaction = 14, Login = 16, Hello = 18;
        try
        {
            byte[] body = kind is Hello or Login ? [] : message[BitConverter.ToInt32(message)..];
            return kind switch
            {
                // Version 16, without encryption.
                Hello => [0, 0, 11, 0, 6, 1, 0, 17, 0, 1, 0xFF, 16, 0, 0, 0, 0, 0, 2],
                Login =>
                [
                    .. Token(0xE3, [1, .. Short("shop"), 0]),
                    .. Token(0xE3, [7, 5, .. Collation, 0]),
                    .. Token(0xAD, [1, 0x74, 0, 0, 4, .. Short("TdsServer"), 16, 0, 0, 0]),
                    .. Done(),
                ],
                Transaction => Transact(session, body[0]),
                Batch => Run(session, Encoding.Unicode.GetString(body), []),
                Call => RunCall(session, body),
                _ => throw new NotSupportedException($"A message has the kind {kind}."),
            };
        }
        catch (Exception e)
        {
            return Error(e.Message.Replace("UNIQUE constraint failed", "Cannot insert duplicate key", StringComparison.Ordinal));
        }
    }

    private static byte[] Transact(TSqlSession session, byte request)
    {
        const byte Begin = 5, Commit = 7;
        byte[] id = [8, .. BitConverter.GetBytes(1L)];
        session.Execute(request switch { Begin => "BEGIN", Commit => "COMMIT", _ => "ROLLBACK" });
        return [.. Token(0xE3, request == Begin ? [8, .. id, 0] : [(byte)(request + 2), 0, .. id]), .. Done()];
    }

    /// <summary>A call of sp_executesql: the text, the declarations, and the values.</summary>
    private byte[] RunCall(TSqlSession session, byte[] body)
    {
        using BinaryReader from = new(new MemoryStream(body[6..]));
        List<SqliteParameter> parameters = [];
        while (from.BaseStream.Position < from.BaseStream.Length)
        {
            string name = Encoding.Unicode.GetString(from.ReadBytes(2 * from.ReadByte()));
            from.ReadByte();
            parameters.Add(new SqliteParameter(name, ReadValue(from) ?? DBNull.Value));
        }

        return parameters.Count <= 2100
            ? Run(session, (string)parameters[0].Value!, [.. parameters.Skip(2)])
            : Error("The server supports a maximum of 2100 parameters.");
    }

    private byte[] Run(TSqlSession session, string text, SqliteParameter[] parameters)
    {
        Requests.Enqueue((text, parameters.Length));
        return session.Run(text, parameters, Result);
    }
}
