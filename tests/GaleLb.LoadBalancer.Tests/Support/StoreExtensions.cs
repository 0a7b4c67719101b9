using GaleLb.LoadBalancer.Local;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Support;

internal static class StoreExtensions
{
    /// <summary>Applies one command as the entry with the given index. The command must succeed.</summary>
    public static void Apply(this StateStore store, ulong index, Command command)
    {
        ReadOnlyMemory<byte> answer = store.Apply(
            new Entry(new LogIndex(index), new Term(1), EntryKind.Command, CommandCodec.Encode(
                new CommandEnvelope(command), store.State.StateVersion)));
        CommandAnswerCodec.Decode(answer.Span).IsOk.Should().BeTrue();
    }
}
