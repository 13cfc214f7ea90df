using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Clients;

/// <summary>Lets one native connection call the <see cref="OwnFunctions"/> of the client that is using it.</summary>
/// <param name="db">The connection.</param>
/// <param name="onCollationFailed">Has to stop the running statement, because a collation cannot report an error to SQLite.</param>
internal sealed unsafe class FunctionBridge(Database db, Action<SqliteException> onCollationFailed)
{
    private const int Utf8Text = 1;
    private const int Deterministic = 0x800;

    private readonly Dictionary<string, Slot> _slots = new(StringComparer.Ordinal);
    private bool _isLikeCaseSensitive;

    /// <summary>Registers those that the connection does not have yet. SQLite then prepares its statements again by itself.</summary>
    public void Use(OwnFunctions functions)
    {
        if (functions.IsLikeCaseSensitive != _isLikeCaseSensitive)
        {
            db.Execute(functions.IsLikeCaseSensitive ? "PRAGMA case_sensitive_like = ON" : "PRAGMA case_sensitive_like = OFF");
            _isLikeCaseSensitive = functions.IsLikeCaseSensitive;
        }

        foreach (OwnFunction function in functions.All)
        {
            if (!_slots.TryGetValue(function.Signature, out Slot? slot))
            {
                slot = new(onCollationFailed);
                Register(function, db.StateFor(slot));
                _slots.Add(function.Signature, slot);
            }

            slot.Function = function;
        }
    }

    /// <summary>Lets go of the client's delegates, which may refer to its context.</summary>
    public void Release()
    {
        foreach (Slot slot in _slots.Values)
        {
            slot.Function = null;
        }
    }

    private static T FunctionOf<T>(nint context)
        where T : OwnFunction => (T)Database.Target<Slot>(sqlite3_user_data(context)).Function!;

    private static object[] ValuesOf(int count, nint* arguments)
    {
        object[] values = new object[count];
        for (int i = 0; i < count; i++)
        {
            values[i] = Database.ObjectOf(arguments[i]);
        }

        return values;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* arguments)
    {
        try
        {
            Return(context, FunctionOf<OwnFunction.Scalar>(context).Call(ValuesOf(count, arguments)));
        }
        catch (Exception e)
        {
            Fail(context, e);
        }
    }

    // SQLite keeps a handle of the accumulator for each group, and calls Finish for it even after an error.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Step(nint context, int count, nint* arguments)
    {
        try
        {
            OwnFunction.Aggregate aggregate = FunctionOf<OwnFunction.Aggregate>(context);
            nint* group = (nint*)sqlite3_aggregate_context(context, sizeof(nint));
            if (group is null)
            {
                sqlite3_result_error_nomem(context);
                return;
            }

            GCHandle accumulator = *group == 0 ? GCHandle.Alloc(aggregate.Seed) : GCHandle.FromIntPtr(*group);
            *group = GCHandle.ToIntPtr(accumulator);
            accumulator.Target = aggregate.Step(accumulator.Target, ValuesOf(count, arguments));
        }
        catch (Exception e)
        {
            Fail(context, e);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Finish(nint context)
    {
        nint* group = (nint*)sqlite3_aggregate_context(context, 0);
        GCHandle accumulator = group is null || *group == 0 ? default : GCHandle.FromIntPtr(*group);
        try
        {
            OwnFunction.Aggregate aggregate = FunctionOf<OwnFunction.Aggregate>(context);
            Return(context, aggregate.Finish(accumulator.IsAllocated ? accumulator.Target : aggregate.Seed));
        }
        catch (Exception e)
        {
            Fail(context, e);
        }
        finally
        {
            if (accumulator.IsAllocated)
            {
                accumulator.Free();
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Compare(nint state, int leftLength, byte* left, int rightLength, byte* right)
    {
        Slot slot = Database.Target<Slot>(state);
        try
        {
            return ((OwnFunction.Collation)slot.Function!).Compare(TextOf(left, leftLength), TextOf(right, rightLength));
        }
        catch (Exception e)
        {
            slot.OnFailed(ResultCodes.ExceptionOf(ResultCodes.Error, e.Message));
            return 0;
        }

        static string TextOf(byte* text, int length) => Encoding.UTF8.GetString(new ReadOnlySpan<byte>(text, length));
    }

    // A function that sets no result returns NULL. A null pointer would mean the same, so an empty value needs another one.
    private static void Return(nint context, object? value)
    {
        switch (value)
        {
            case long number:
                sqlite3_result_int64(context, number);
                break;
            case double number:
                sqlite3_result_double(context, number);
                break;
            case string text:
                byte[] utf8 = Utf8(text);
                fixed (byte* start = utf8)
                {
                    sqlite3_result_text(context, start, utf8.Length - 1, Transient);
                }

                break;
            case byte[] blob:
                fixed (byte* start = blob is [] ? "\0"u8 : blob)
                {
                    sqlite3_result_blob(context, start, blob.Length, Transient);
                }

                break;
        }
    }

    // The code is always that of a statement's error. One that means damage would make the member discard its state.
    private static void Fail(nint context, Exception error)
    {
        fixed (byte* message = Utf8(error.Message))
        {
            sqlite3_result_error(context, message, -1);
        }
    }

    private void Register(OwnFunction function, nint slot)
    {
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> call = &Call, step = &Step;
        delegate* unmanaged[Cdecl]<nint, void> finish = &Finish;
        delegate* unmanaged[Cdecl]<nint, int, byte*, int, byte*, int> compare = &Compare;
        int flags = function is OwnFunction.Callable { IsDeterministic: true } ? Utf8Text | Deterministic : Utf8Text;
        fixed (byte* name = Utf8(function.Name))
        {
            db.Check(function switch
            {
                OwnFunction.Scalar scalar => sqlite3_create_function(db.Handle, name, scalar.Arguments, flags, slot, call, 0, 0),
                OwnFunction.Aggregate aggregate =>
                    sqlite3_create_function(db.Handle, name, aggregate.Arguments, flags, slot, null, (nint)step, (nint)finish),
                _ => sqlite3_create_collation(db.Handle, name, Utf8Text, slot, compare),
            });
        }
    }

    /// <summary>What SQLite knows as one function. Each client fills it with its own delegate.</summary>
    private sealed class Slot(Action<SqliteException> onFailed)
    {
        public OwnFunction? Function { get; set; }

        public Action<SqliteException> OnFailed => onFailed;
    }
}
