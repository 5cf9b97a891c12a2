package cluster

// slowLink is 20 Mbit/s in bytes a second.
const slowLink = 2_500_000

// sendLarge sends messages of 900 KiB that do not compress.
func (c *virtualCluster) sendLarge(via, messages int) {
	c.t.Helper()
	for range messages {
		c.send(via, "q", incompressible(900<<10))
	}
}
