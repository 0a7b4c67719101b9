using System.Collections.Concurrent;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// Runs test classes at the same time, each in a <see cref="Lane"/> of its own. Classes that share a collection fixture run one after the
/// other.
/// </summary>
public sealed class ParallelTestFramework(IMessageSink diagnostics) : ReportingTestFramework(diagnostics)
{
    /// <summary>The name of a trait of classes that take long although they have few tests, and therefore start first.</summary>
    public const string First = "First";

    /// <summary>The name of a trait of classes whose tests run at the same time. They share a lane and a collection fixture.</summary>
    public const string Together = "Together";

    private const int TogetherMax = 10;

    protected override XunitTestAssemblyRunner CreateRunner(
        ITestAssembly assembly, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageSink results,
        ITestFrameworkExecutionOptions options) =>
        new Runner(assembly, cases, diagnostics, results, options);

    private sealed class Runner(
        ITestAssembly assembly, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageSink results,
        ITestFrameworkExecutionOptions options)
        : ShufflingRunner(assembly, cases, diagnostics, results, options)
    {
        protected override async Task<RunSummary> RunTestCollectionsAsync(
            IMessageBus messageBus, CancellationTokenSource cancellationTokenSource)
        {
            // The longest first, so that none runs alone at the end.
            var waiting = new ConcurrentQueue<Tuple<ITestCollection, List<IXunitTestCase>>>(
                OrderTestCollections().OrderByDescending(collection => collection.Item2[0].Traits.ContainsKey(First))
                    .ThenByDescending(collection => collection.Item2.Count));
            var total = new RunSummary();
            await Task.WhenAll(Enumerable.Range(1, Lane.Count).Select(lane => Task.Run(async () =>
            {
                Lane.Enter(lane);
                while (!cancellationTokenSource.IsCancellationRequested && waiting.TryDequeue(out var next))
                {
                    var summary = await RunTestCollectionAsync(messageBus, next.Item1, next.Item2, cancellationTokenSource);
                    await Lane.ClearAsync();
                    lock (total)
                    {
                        total.Aggregate(summary);
                    }
                }
            })));
            return total;
        }

        protected override Task<RunSummary> RunTestCollectionAsync(
            IMessageBus messageBus, ITestCollection testCollection, IEnumerable<IXunitTestCase> testCases,
            CancellationTokenSource cancellationTokenSource) => testCases.First().Traits.ContainsKey(Together)
            ? new TogetherRunner(
                testCollection, testCases, DiagnosticMessageSink, messageBus, TestCaseOrderer, new(Aggregator), cancellationTokenSource)
                .RunAsync()
            : base.RunTestCollectionAsync(messageBus, testCollection, testCases, cancellationTokenSource);
    }

    /// <summary>Drops the messages about classes and methods. The adapter fails if one starts again before it has ended.</summary>
    private sealed class WithoutGroups(IMessageBus bus) : IMessageBus
    {
        public bool QueueMessage(IMessageSinkMessage message) =>
            message is ITestClassStarting or ITestClassFinished or ITestMethodStarting or ITestMethodFinished || bus.QueueMessage(message);

        public void Dispose() => bus.Dispose();
    }

    private sealed class TogetherRunner(
        ITestCollection collection, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageBus bus, ITestCaseOrderer orderer,
        ExceptionAggregator errors, CancellationTokenSource cancellation)
        : XunitTestCollectionRunner(collection, cases, diagnostics, new WithoutGroups(bus), orderer, errors, cancellation)
    {
        protected override async Task<RunSummary> RunTestClassAsync(
            ITestClass testClass, IReflectionTypeInfo @class, IEnumerable<IXunitTestCase> testCases)
        {
            var total = new RunSummary();
            await Parallel.ForEachAsync(testCases, new ParallelOptions { MaxDegreeOfParallelism = TogetherMax }, async (test, _) =>
            {
                var summary = await base.RunTestClassAsync(testClass, @class, [test]);
                lock (total)
                {
                    total.Aggregate(summary);
                }
            });
            return total;
        }
    }
}
