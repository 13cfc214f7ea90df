namespace RaftActors.Internal.Client.Codecs;

/// <summary>Converts the answers of the byte interface into the values or exceptions that a typed client gets.</summary>
internal static class TypedAnswers
{
    /// <summary>
    /// Decodes the result of a committed command, and throws a <see cref="ProposalFailedException"/> for any other answer.
    /// </summary>
    public static TResult ResultOf<TResult>(ObjectCodec codec, ProposalAnswer answer) => answer is ProposalCommitted committed
        ? codec.DecodeReply<TResult>(committed.Result)
        : throw new ProposalFailedException(answer);

    /// <summary>Decodes the answer of a completed query, and throws a <see cref="QueryFailedException"/> for a failed one.</summary>
    public static TAnswer AnswerOf<TAnswer>(ObjectCodec codec, ReadAnswer answer) => answer is ReadCompleted completed
        ? codec.DecodeReply<TAnswer>(completed.Result)
        : throw new QueryFailedException((ReadFailed)answer);

    /// <summary>
    /// Decodes the answer of a completed query, and returns it with the applied index at which it was read. A failed query throws.
    /// </summary>
    public static (TAnswer Answer, LogIndex Index) WithIndex<TAnswer>(ObjectCodec codec, ReadAnswer answer) =>
        (AnswerOf<TAnswer>(codec, answer), ((ReadCompleted)answer).AppliedIndex);
}
