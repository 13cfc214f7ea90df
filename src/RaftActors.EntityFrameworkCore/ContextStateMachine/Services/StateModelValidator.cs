using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Sqlite.Infrastructure.Internal;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Models;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>
/// Ignores the rows of <c>HasData</c> in a reduced model. They are written for the latest schema, and may lack a value that an older one
/// requires. Nothing inserts them, because migrations have their own copies.
/// </summary>
[SuppressMessage("Usage", "EF1001", Justification = "The rows cannot be removed from a model, and SQLite's other checks must stay.")]
internal sealed class StateModelValidator(ModelValidatorDependencies dependencies, RelationalModelValidatorDependencies relational)
    : SqliteModelValidator(dependencies, relational)
{
    protected override void ValidateData(IModel model, IDiagnosticsLogger<DbLoggerCategory.Model.Validation> logger)
    {
        if (!OlderSchema.IsReduced(model))
        {
            base.ValidateData(model, logger);
        }
    }
}
