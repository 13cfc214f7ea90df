using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Sets the <see cref="SqlOptions"/> of a connection. It sets only those that change, because each pragma makes SQLite prepare all
/// statements again.
/// </summary>
internal sealed class OptionSwitch(Database db)
{
    /// <summary>All but <see cref="SqlOptions.LegacyAlter"/>, which a state machine's own pragma sets without this type.</summary>
    public SqlOptions Current { get; private set; }

    /// <summary>The options that matter to a statement.</summary>
    public SqlOptions For(Statement statement) =>
        statement.ChangesSchema && IsOn("legacy_alter_table") ? Current | SqlOptions.LegacyAlter : Current;

    public void Set(SqlOptions options)
    {
        SqlOptions changed = (options ^ Current) & ~SqlOptions.LegacyAlter;
        db.EnforceForeignKeys(!options.HasFlag(SqlOptions.IgnoresForeignKeys));
        SetUnlessSet("legacy_alter_table", options.HasFlag(SqlOptions.LegacyAlter));
        if ((options | Current).HasFlag(SqlOptions.DefersForeignKeys))
        {
            // SQLite turns it off by itself when it rolls a transaction back.
            SetUnlessSet("defer_foreign_keys", options.HasFlag(SqlOptions.DefersForeignKeys));
        }

        if (changed.HasFlag(SqlOptions.RecursiveTriggers))
        {
            Set("recursive_triggers", options.HasFlag(SqlOptions.RecursiveTriggers));
        }

        if (changed.HasFlag(SqlOptions.WritesRows))
        {
            bool writesRows = options.HasFlag(SqlOptions.WritesRows);
            db.EnableTriggers(!writesRows);
            Set("ignore_check_constraints", writesRows);
        }

        Current = options & ~SqlOptions.LegacyAlter;
    }

    /// <summary>Leaves the other options as they are.</summary>
    public void EnforceForeignKeys(bool isOn)
    {
        db.EnforceForeignKeys(isOn);
        Current = isOn ? Current & ~SqlOptions.IgnoresForeignKeys : Current | SqlOptions.IgnoresForeignKeys;
    }

    /// <summary>
    /// Sets SQLite's count of deferred violations to 0. Writes with changing options can leave it below that, which no call shows. It would
    /// then hide the violation of a later command, or fail the commit of the batch.
    /// </summary>
    public void ForgetDeferredViolations() => db.Execute("PRAGMA defer_foreign_keys = ON; PRAGMA defer_foreign_keys = OFF");

    private bool IsOn(string pragma) => db.Number($"PRAGMA {pragma}") != 0;

    private void Set(string pragma, bool isOn) => db.Execute($"PRAGMA {pragma} = {(isOn ? "ON" : "OFF")}");

    private void SetUnlessSet(string pragma, bool isOn)
    {
        if (IsOn(pragma) != isOn)
        {
            Set(pragma, isOn);
        }
    }
}
