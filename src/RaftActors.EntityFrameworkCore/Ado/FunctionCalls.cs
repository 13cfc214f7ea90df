using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Data.Sqlite;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Calls a delegate of the application with SQLite's values. They are converted as those of a reader are.</summary>
internal static class FunctionCalls
{
    // Applications add their functions to every connection, so each type of delegate is compiled once.
    private static readonly ConditionalWeakTable<Type, Caller> Scalars = [];
    private static readonly ConditionalWeakTable<Type, Caller> Steps = [];

    /// <param name="function">The delegate.</param>
    /// <param name="accumulator">For the step of an aggregate: its first argument.</param>
    /// <param name="values">The other arguments.</param>
    public delegate object? Invoker(Delegate function, object? accumulator, object[] values);

    /// <exception cref="ArgumentException">It returns nothing.</exception>
    public static Caller ForScalar(Delegate function) => Scalars.GetValue(function.GetType(), static type => Compile(type, isStep: false));

    /// <exception cref="ArgumentException">It returns nothing, or has no parameter for the accumulator.</exception>
    public static Caller ForStep(Delegate step) => Steps.GetValue(step.GetType(), static type => Compile(type, isStep: true));

    public static object? ToStored(object? result) => ClientValues.ToStored(new SqliteParameter { Value = result });

    private static Caller Compile(Type type, bool isStep)
    {
        MethodInfo invoke = type.GetMethod(nameof(Action.Invoke))!;
        Type[] types = Array.ConvertAll(invoke.GetParameters(), static parameter => parameter.ParameterType);
        if (invoke.ReturnType == typeof(void) || (isStep && types is []))
        {
            throw new ArgumentException(
                "A function must return a value, and the step of an aggregate must take the accumulator first.", nameof(type));
        }

        ParameterExpression function = Expression.Parameter(typeof(Delegate));
        ParameterExpression accumulator = Expression.Parameter(typeof(object));
        ParameterExpression values = Expression.Parameter(typeof(object[]));
        Type[] ofValues = isStep ? types[1..] : types;
        bool takesAnyNumber = ofValues is [var only] && only == typeof(object[]);
        IEnumerable<Expression> arguments = takesAnyNumber
            ? [Expression.Call(typeof(FunctionCalls), nameof(AllArguments), null, values)]
            : ofValues.Select((to, i) => Expression.Call(typeof(FunctionCalls), nameof(Argument), [to], values, Expression.Constant(i)));
        Expression call = Expression.Invoke(
            Expression.Convert(function, type), isStep ? arguments.Prepend(Expression.Convert(accumulator, types[0])) : arguments);
        return new(
            takesAnyNumber ? -1 : ofValues.Length,
            Expression.Lambda<Invoker>(Expression.Convert(call, typeof(object)), function, accumulator, values).Compile());
    }

    private static object?[] AllArguments(object[] values) => Array.ConvertAll(values, static value => value is DBNull ? null : value);

    private static T? Argument<T>(object[] values, int index) => values[index] switch
    {
        DBNull when default(T) is null => default,
        DBNull => throw new InvalidOperationException($"A function's argument {index + 1} is NULL. Give its parameter a nullable type."),
        var value => ClientValues.As<T>(value),
    };

    /// <summary>The number of arguments that it has in SQL, or -1 for any; and the way to call it.</summary>
    public sealed record Caller(int Arguments, Invoker Invoke);
}
