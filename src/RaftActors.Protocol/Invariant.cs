using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace RaftActors.Protocol;

/// <summary>
/// Asserts what must hold whatever peers, disks and clients do. The checks run in every build, because a member that has broken one of its
/// own rules must stop before it tells anybody. Input from outside is validated instead, see <c>MessageRules</c>.
/// </summary>
internal static class Invariant
{
    /// <summary>Asserts an invariant: throws if <paramref name="holds"/> is false, which stops the member.</summary>
    /// <exception cref="InvariantViolationException">It does not hold.</exception>
    public static void That([DoesNotReturnIf(false)] bool holds, string rule)
    {
        if (!holds)
        {
            throw new InvariantViolationException(rule);
        }
    }

    /// <summary>Asserts an invariant with an interpolated message, which is formatted only if <paramref name="holds"/> is false.</summary>
    /// <exception cref="InvariantViolationException">It does not hold.</exception>
    public static void That([DoesNotReturnIf(false)] bool holds, [InterpolatedStringHandlerArgument(nameof(holds))] ref MessageHandler rule)
    {
        if (!holds)
        {
            throw new InvariantViolationException(rule.ToString());
        }
    }

    /// <summary>
    /// An interpolated string handler that formats the message only for a violated invariant, so that the checks on the hot path allocate
    /// nothing.
    /// </summary>
    [InterpolatedStringHandler]
    public ref struct MessageHandler
    {
        /// <summary>Collects the message of a violated invariant. It stays unused if the invariant holds.</summary>
        private DefaultInterpolatedStringHandler _text;

        /// <summary>
        /// Called by the compiler for an interpolated message. Setting <paramref name="isNeeded"/> to false makes the compiler skip all
        /// formatting, which is done when the invariant holds.
        /// </summary>
        public MessageHandler(int literalLength, int formattedCount, bool holds, out bool isNeeded)
        {
            isNeeded = !holds;
            _text = holds ? default : new DefaultInterpolatedStringHandler(literalLength, formattedCount);
        }

        /// <summary>Called by the compiler for each literal part of the message of a violated invariant.</summary>
        public void AppendLiteral(string value) => _text.AppendLiteral(value);

        /// <summary>Called by the compiler for each interpolated value in the message of a violated invariant.</summary>
        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

        /// <summary>Returns the message and releases its buffer, so it may be called only once.</summary>
        public override string ToString() => _text.ToStringAndClear();
    }
}
