tool:
	test "$$FAILS" != tool
