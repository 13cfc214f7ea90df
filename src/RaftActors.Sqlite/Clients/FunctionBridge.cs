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
    /// <summary>SQLite's flag <c>SQLITE_UTF8</c>: the function or collation takes its texts in UTF-8.</summary>
    private const int Utf8Text = 1;

    /// <summary>SQLite's flag <c>SQLITE_DETERMINISTIC</c>: the function always has the same result for the same arguments.</summary>
    private const int Deterministic = 0x800;

    /// <summary>
    /// The functions that are registered on the connection, by their signature. A registration stays, and each client puts its own delegate
    /// into the slot.
    /// </summary>
    private readonly Dictionary<string, Slot> _slots = new(StringComparer.Ordinal);

    /// <summary>True while <c>PRAGMA case_sensitive_like</c> is on in the native connection.</summary>
    private bool _isLikeCaseSensitive;

    /// <summary>
    /// Makes the connection call this client's functions. It registers those that the connection does not have yet; SQLite then prepares
    /// its statements again by itself.
    /// </summary>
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

    /// <summary>
    /// Drops the last client's delegates, so that a pooled connection does not keep its DbContext alive. The registrations stay.
    /// </summary>
    public void Release()
    {
        foreach (Slot slot in _slots.Values)
        {
            slot.Function = null;
        }
    }

    /// <summary>Returns the client's function that SQLite is calling, from SQLite's context of that call.</summary>
    private static T FunctionOf<T>(nint context)
        where T : OwnFunction => (T)Database.Target<Slot>(sqlite3_user_data(context)).Function!;

    /// <summary>Copies the arguments of a call from SQLite's native values to .NET objects.</summary>
    private static object[] ValuesOf(int count, nint* arguments)
    {
        object[] values = new object[count];
        for (int i = 0; i < count; i++)
        {
            values[i] = Database.ObjectOf(arguments[i]);
        }

        return values;
    }

    /// <summary>
    /// SQLite's callback for a scalar function: calls the client's delegate. An exception becomes an error of the statement.
    /// </summary>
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

    /// <summary>
    /// SQLite's callback for each row of an aggregate: passes the group's accumulator through the client's step. SQLite keeps a handle of
    /// the accumulator for each group, and calls <see cref="Finish"/> for it even after an error.
    /// </summary>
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

    /// <summary>
    /// SQLite's callback at the end of an aggregate's group: returns the client's result for the accumulator, or for the seed if there was
    /// no row, and frees the accumulator's handle.
    /// </summary>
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

    /// <summary>
    /// SQLite's callback for a collation: compares two UTF-8 texts with the client's delegate. A collation cannot report an error to
    /// SQLite, so an exception interrupts the statement instead.
    /// </summary>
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

    /// <summary>
    /// Gives SQLite the result of a function call. Setting no result means NULL. A null pointer would mean NULL too, so an empty blob is
    /// passed with another pointer.
    /// </summary>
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

    /// <summary>
    /// Reports a function's exception to SQLite, always as an ordinary error of the statement. A code that means damage would make the
    /// member discard its state.
    /// </summary>
    private static void Fail(nint context, Exception error)
    {
        fixed (byte* message = Utf8(error.Message))
        {
            sqlite3_result_error(context, message, -1);
        }
    }

    /// <summary>
    /// Registers a function or collation on the native connection. SQLite passes the slot's handle to each callback, which finds the
    /// current client's delegate there.
    /// </summary>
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

    /// <summary>
    /// One registration of a function or collation with SQLite. Each client that uses the connection fills it with its own delegate.
    /// </summary>
    private sealed class Slot(Action<SqliteException> onFailed)
    {
        /// <summary>The current client's function; null while no client uses the connection.</summary>
        public OwnFunction? Function { get; set; }

        /// <summary>Stops the running statement with this error, when a collation has thrown.</summary>
        public Action<SqliteException> OnFailed => onFailed;
    }
}
