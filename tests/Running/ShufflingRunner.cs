using System.Security.Cryptography;
using System.Text;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace GaleLb;

/// <summary>
/// If GALE_SHUFFLE_SEED is set, it determines the order of collections, classes and tests. That finds tests which depend on what others
/// have left in a shared fixture. Without it, the classes of a collection have one fixed order.
/// </summary>
public class ShufflingRunner(
    ITestAssembly assembly, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageSink results,
    ITestFrameworkExecutionOptions options)
    : XunitTestAssemblyRunner(assembly, Shuffle(cases, test => test.TestMethod.TestClass.Class.Name), diagnostics, results, options)
{
    private static readonly string Seed = Environment.GetEnvironmentVariable("GALE_SHUFFLE_SEED") ?? "";

    protected override async Task AfterTestAssemblyStartingAsync()
    {
        await base.AfterTestAssemblyStartingAsync();
        if (Seed.Length > 0)
        {
            (TestCaseOrderer, TestCollectionOrderer) = (new Orderer(), new Orderer());
        }
    }

    private static T[] Shuffle<T>(IEnumerable<T> items, Func<T, string> name) =>
        [.. items.OrderBy(item => BitConverter.ToInt64(SHA256.HashData(Encoding.UTF8.GetBytes(Seed + name(item)))))];

    private sealed class Orderer : ITestCaseOrderer, ITestCollectionOrderer
    {
        public IEnumerable<T> OrderTestCases<T>(IEnumerable<T> testCases)
            where T : ITestCase => Shuffle(testCases, test => test.DisplayName);

        public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
            Shuffle(testCollections, collection => collection.DisplayName);
    }
}
