using RaftActors.Analyzers.Graph;

namespace RaftActors.Analyzers.Checks;

/// <summary>Finds the conversions of numbers whose results have changed between versions of .NET, or depend on the processor.</summary>
internal static class Conversions
{
    private enum Number
    {
        Other,
        Binary,
        Decimal,
        BigInteger,
        Integer,
        SmallInteger,
    }

    public static Finding? Check(IOperation operation) =>
        WhatDiffers(operation) is { } what ? new Finding(Rule.Conversion, operation, $"{operation.Quote()} {what}") : null;

    private static string? WhatDiffers(IOperation operation) => operation switch
    {
        // A constant counts too if it is a fraction: the compiler converts it with the runtime of its SDK.
        IConversionOperation conversion when !IsExact(conversion.Operand) =>
            Between(conversion.Operand.Type, conversion.Type)
            ?? (conversion.IsChecked || conversion.ConstantValue.HasValue ? null : OutOfRange(conversion.Operand.Type, conversion.Type)),
        IObjectCreationOperation { Arguments.Length: 1 } creation when KindOf(creation.Type) == Number.Decimal =>
            IsExact(creation.Arguments[0].Value) ? null : Between(creation.Arguments[0].Parameter?.Type, creation.Type),
        IInvocationOperation call when call.TargetMethod.ContainingType.Namespace() == "System" => OfCall(call, call.TargetMethod),
        IMethodReferenceOperation { Method: { Name: "ToDecimal" or "ToDouble" or "ToSingle", Parameters.Length: 1 } method }
            when method.ContainingType.Namespace() == "System" => Between(method.Parameters[0].Type, method.ReturnType),
        _ => null,
    };

    private static string? OfCall(IInvocationOperation call, IMethodSymbol method)
    {
        // Through object or IConvertible, the argument's own type tells what is converted.
        IOperation? value = call.Instance ?? call.Arguments.FirstOrDefault(argument => argument.Parameter?.Ordinal == 0)?.Value;
        while (value is IConversionOperation { Type.IsReferenceType: true } boxing)
        {
            value = boxing.Operand;
        }

        return method.Name switch
        {
            "Round" when KindOf(method.ReturnType) == Number.Binary && method.Parameters.Any(static p => p.Name == "digits") =>
                "rounds a floating-point number to digits, which gives other results since .NET 11",
            "ConvertToIntegerNative" => "gives what the processor gives for a value that is out of range",
            _ when value is null || IsExact(value) => null,
            "ChangeType" when call.Arguments.Length > 1 =>
                Between(value.Type, (call.Arguments[1].Value as ITypeOfOperation)?.TypeOperand),
            "ToDecimal" or "ToDouble" or "ToSingle" or "CreateChecked" or "CreateSaturating" or "CreateTruncating" =>
                Between(value.Type, method.ReturnType),
            _ => null,
        };
    }

    private static string? Between(ITypeSymbol? from, ITypeSymbol? to) => (KindOf(from), KindOf(to)) switch
    {
        (Number.Binary, Number.Decimal) => "converts a floating-point number to decimal, which keeps more digits since .NET 11",
        (Number.Decimal or Number.BigInteger, Number.Binary) => "converts to floating point, which rounds differently since .NET 11",
        _ => null,
    };

    private static string? OutOfRange(ITypeSymbol? from, ITypeSymbol? to) => (KindOf(from), KindOf(to)) switch
    {
        (Number.Binary, Number.Integer) => $"{Unchecked} changed in .NET 9",
        (Number.Binary, Number.SmallInteger) => $"{Unchecked} changed in .NET 9 and in .NET 11",
        _ => null,
    };

    private static string Unchecked => "converts a floating-point number to an integer without 'checked'. Its result out of range has";

    /// <summary>A whole number that every type holds, or null.</summary>
    private static bool IsExact(IOperation value) => value.ConstantValue is { HasValue: true, Value: var constant } && constant switch
    {
        double number => number % 1 == 0 && Math.Abs(number) < 1e7,
        float number => number % 1 == 0 && Math.Abs(number) < 1e7,
        decimal number => number % 1 == 0 && Math.Abs(number) < 1e7m,
        _ => true,
    };

    private static Number KindOf(ITypeSymbol? type) => type switch
    {
        INamedTypeSymbol { OriginalDefinition.SpecialType: SpecialType.System_Nullable_T } nullable => KindOf(nullable.TypeArguments[0]),
        INamedTypeSymbol { EnumUnderlyingType: { } underlying } => KindOf(underlying),
        INamedTypeSymbol named when named.Namespace() is "System" or "System.Numerics" => named.Name switch
        {
            "Double" or "Single" or "Half" or "BFloat16" => Number.Binary,
            "Decimal" => Number.Decimal,
            "BigInteger" => Number.BigInteger,
            "Int32" or "UInt32" or "Int64" or "UInt64" or "IntPtr" or "UIntPtr" => Number.Integer,
            "SByte" or "Byte" or "Int16" or "UInt16" or "Char" => Number.SmallInteger,
            _ => Number.Other,
        },
        _ => Number.Other,
    };
}
