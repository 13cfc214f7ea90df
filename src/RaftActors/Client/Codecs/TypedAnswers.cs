namespace RaftActors.Internal.Client.Codecs;

/// <summary>What a typed client gets for an answer of the byte interface.</summary>
internal static class TypedAnswers
{
    public static TResult ResultOf<TResult>(ObjectCodec codec, ProposalAnswer answer) => answer is ProposalCommitted committed
        ? codec.DecodeReply<TResult>(committed.Result)
        : throw new ProposalFailedException(answer);

    public static TAnswer AnswerOf<TAnswer>(ObjectCodec codec, ReadAnswer answer) => answer is ReadCompleted completed
        ? codec.DecodeReply<TAnswer>(completed.Result)
        : throw new QueryFailedException((ReadFailed)answer);

    public static (TAnswer Answer, LogIndex Index) WithIndex<TAnswer>(ObjectCodec codec, ReadAnswer answer) =>
        (AnswerOf<TAnswer>(codec, answer), ((ReadCompleted)answer).AppliedIndex);
}
