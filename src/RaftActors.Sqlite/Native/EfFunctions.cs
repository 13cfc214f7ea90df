using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Native;

/// <summary>
/// The functions and the collation that EF Core's SQL expects of a connection, without the culture that its own depend on. Every
/// connection has them, because an index, a check or a generated column may use them. Their results must never change.
/// </summary>
internal static unsafe class EfFunctions
{
    /// <summary>The flags of each function.</summary>
    public const int Flags = Utf8Text | DeterministicAndInnocuous;

    private const int Utf8Text = 1;
    private const int DeterministicAndInnocuous = 0x800 | 0x200000;
    private const NumberStyles Number = NumberStyles.Number | NumberStyles.AllowExponent;

    private enum Kind
    {
        Add,
        Multiply,
        Divide,
        Mod,
        Compare,
        Negate,
        Sum,
        Avg,
        Min,
        Max,
    }

    public static void AddTo(Database db)
    {
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> compute = &Compute, step = &Step;
        delegate* unmanaged[Cdecl]<nint, void> final = &Final;
        foreach (Kind kind in Enum.GetValues<Kind>())
        {
            fixed (byte* name = Utf8($"ef_{kind}".ToLowerInvariant()))
            {
                db.Check(kind < Kind.Sum
                    ? sqlite3_create_function(db.Handle, name, kind == Kind.Negate ? 1 : 2, Flags, (nint)kind, compute, 0, 0)
                    : sqlite3_create_function(db.Handle, name, 1, Flags, (nint)kind, null, (nint)step, (nint)final));
            }
        }

        fixed (byte* collation = "EF_DECIMAL\0"u8)
        {
            db.Check(sqlite3_create_collation(
                db.Handle, collation, Utf8Text, 0, (delegate* unmanaged[Cdecl]<nint, int, byte*, int, byte*, int>)&Collate));
        }
    }

    // A function that sets no result returns NULL.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Compute(nint context, int count, nint* arguments)
    {
        try
        {
            if ((DecimalOf(arguments[0]), DecimalOf(arguments[count - 1])) is not ({ } left, { } right))
            {
                return;
            }

            Kind kind = (Kind)sqlite3_user_data(context);
            if (kind == Kind.Compare)
            {
                sqlite3_result_int64(context, decimal.Compare(left, right));
            }
            else if (kind is not (Kind.Divide or Kind.Mod) || right != 0)
            {
                Return(context, Combine(kind, left, right));
            }
        }
        catch (Exception e) when (e is FormatException or OverflowException or OutOfMemoryException)
        {
            Fail(context, e);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Step(nint context, int count, nint* arguments)
    {
        try
        {
            Total* total = (Total*)sqlite3_aggregate_context(context, sizeof(Total));
            if (total is null)
            {
                sqlite3_result_error_nomem(context);
            }
            else if (DecimalOf(arguments[0]) is { } value)
            {
                total->Value = total->Count++ == 0 ? value : Combine((Kind)sqlite3_user_data(context), total->Value, value);
            }
        }
        catch (Exception e) when (e is FormatException or OverflowException or OutOfMemoryException)
        {
            Fail(context, e);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Final(nint context)
    {
        Total* total = (Total*)sqlite3_aggregate_context(context, 0);
        if (total is not null && total->Count > 0)
        {
            Return(context, (Kind)sqlite3_user_data(context) == Kind.Avg ? total->Value / total->Count : total->Value);
        }
    }

    // A collation cannot fail, and an index needs a total order: other texts follow the numbers.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Collate(nint state, int leftLength, byte* leftText, int rightLength, byte* rightText)
    {
        ReadOnlySpan<byte> left = new(leftText, leftLength), right = new(rightText, rightLength);
        bool isLeft = decimal.TryParse(left, Number, CultureInfo.InvariantCulture, out decimal x);
        bool isRight = decimal.TryParse(right, Number, CultureInfo.InvariantCulture, out decimal y);
        return isLeft && isRight ? decimal.Compare(x, y) : isLeft ? -1 : isRight ? 1 : left.SequenceCompareTo(right);
    }

    private static decimal Combine(Kind kind, decimal left, decimal right) => kind switch
    {
        Kind.Multiply => left * right,
        Kind.Divide => left / right,
        Kind.Mod => left % right,
        Kind.Negate => -left,
        Kind.Min => decimal.Min(left, right),
        Kind.Max => decimal.Max(left, right),
        _ => left + right,
    };

    private static decimal? DecimalOf(nint value) => sqlite3_value_type(value) switch
    {
        Integer => sqlite3_value_int64(value),
        Float => StableDecimal.Of(sqlite3_value_double(value)),
        Text or Blob => decimal.Parse(BytesOf(value), Number, CultureInfo.InvariantCulture),
        _ => null,
    };

    private static void Return(nint context, decimal result)
    {
        byte* text = stackalloc byte[32];
        result.TryFormat(new Span<byte>(text, 32), out int length, "0.0###########################", CultureInfo.InvariantCulture);
        sqlite3_result_text(context, text, length, Transient);
    }

    // The message becomes that of a rejection, so it must not depend on the runtime.
    private static void Fail(nint context, Exception error)
    {
        ReadOnlySpan<byte> why = error switch
        {
            FormatException => "a value is not a decimal"u8,
            OverflowException => "decimal overflow"u8,
            _ => default,
        };
        if (why.IsEmpty)
        {
            sqlite3_result_error_nomem(context);
            return;
        }

        fixed (byte* text = why)
        {
            sqlite3_result_error(context, text, why.Length);
        }
    }

    /// <summary>SQLite allocates it, filled with zeros.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Total
    {
        public decimal Value;
        public long Count;
    }
}
